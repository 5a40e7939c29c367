#include "steward/duties/volumes.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/descriptor.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> cannot(std::string_view what, const std::string& path, int error = errno) {
    return fail(fmt::format("cannot {} {}: {}", what, path, std::strerror(error)));
}

Status add_volume(VolumesSeen& seen, const std::string& path, std::string holds) {
    struct stat place{};
    struct statvfs room{};
    if (::stat(path.c_str(), &place) != 0 || ::statvfs(path.c_str(), &room) != 0) return cannot("stat", path);
    const auto known = std::ranges::find(seen.devices, place.st_dev);
    if (known != seen.devices.end()) {
        seen.volumes[std::size_t(known - seen.devices.begin())].holds.push_back(std::move(holds));
        return {};
    }
    const auto block = static_cast<std::int64_t>(room.f_frsize);
    seen.devices.push_back(place.st_dev);
    seen.volumes.push_back({.holds = {std::move(holds)},
                            .size = static_cast<std::int64_t>(room.f_blocks) * block,
                            .free = static_cast<std::int64_t>(room.f_bavail) * block,
                            .full_in = {}});
    return {};
}

std::string nearest_that_exists(fs::path path) {
    std::error_code error;
    while (path.has_relative_path() && !fs::exists(path, error)) path = path.parent_path();
    return path.string();
}

}  // namespace

Result<VolumesSeen> look_at_volumes(const std::string& data_dir, const std::string& reserve) {
    VolumesSeen seen;
    PGHERD_CHECK(add_volume(seen, nearest_that_exists(data_dir), "data"));
    std::error_code error;
    if (fs::exists(data_dir + "/pg_wal", error)) PGHERD_CHECK(add_volume(seen, data_dir + "/pg_wal", "wal"));
    for (fs::directory_iterator link(data_dir + "/pg_tblspc", error), end; !error && link != end;
         link.increment(error)) {
        std::error_code gone;  // a tablespace that is being removed
        const fs::path target = fs::read_symlink(link->path(), gone);
        if (!gone && fs::exists(target, gone))
            PGHERD_CHECK(add_volume(seen, target.string(), "tablespace " + target.string()));
    }
    const std::string directory = fs::path(reserve).parent_path().string();
    if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return cannot("create", directory);
    struct stat place{};
    if (::stat(directory.c_str(), &place) != 0) return cannot("stat", directory);
    seen.reserve_fits = place.st_dev == seen.devices.front();
    if (::stat(reserve.c_str(), &place) == 0) seen.reserve = place.st_size;
    return seen;
}

Status make_reserve(const std::string& path, std::int64_t size) {
    const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file) return cannot("create", path);
    int error = ::posix_fallocate(file.get(), 0, size);
    if (error == 0 && ::ftruncate(file.get(), size) != 0) error = errno;
    if (error == 0) return {};
    ::unlink(path.c_str());
    return cannot(fmt::format("reserve {} bytes in", size), path, error);
}

Status give_back_reserve(const std::string& path) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return cannot("remove", path);
    return {};
}

}  // namespace pgherd::steward
