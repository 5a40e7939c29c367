#include "steward/duties/volumes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "postgres/host/datadir.h"
#include "postgres/host/limits.h"
#include "postgres/host/old_copies.h"
#include "postgres/host/tablespaces.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 8> kWrittenSubdirectories{
    "base",         "global",      "archive_status", "pg_xact",
    "pg_multixact", "pg_subtrans", "pg_logical",     "pg_replslot"};

std::unexpected<Error> cannot(std::string_view what, const std::string& path, int error = errno) {
    return fail(fmt::format("cannot {} {}: {}", what, path, std::strerror(error)));
}

Status add_volume(VolumesSeen& seen, const std::string& path, std::string holds) {
    struct stat place{};
    if (::stat(path.c_str(), &place) != 0) return cannot("stat", path);
    PGHERD_TRY(const postgres::VolumeSpace space, postgres::volume_space(path));
    const auto index = std::size_t(std::ranges::find(seen.devices, place.st_dev) - seen.devices.begin());
    if (index == seen.devices.size()) {
        seen.devices.push_back(place.st_dev);
        seen.volumes.push_back({.holds = {},
                                .size = space.size,
                                .free = space.free,
                                .full_in = {},
                                .inodes = space.inodes,
                                .free_inodes = space.free_inodes});
    }
    seen.volumes[index].holds.push_back(std::move(holds));
    if (space.read_only) seen.volumes[index].fault = "the file system is read-only";
    seen.directories.push_back({path, index});
    return {};
}

care::LocalServer local_server(const std::string& data_dir) {
    if (!postgres::running_postmaster(data_dir).value_or(std::nullopt)) return care::LocalServer::down;
    const auto lock = postgres::read_lock_file(data_dir).value_or(std::nullopt);
    const bool recovers =
        is_there(data_dir + "/standby.signal").value_or(true) || !lock || lock->status == "starting";
    return recovers ? care::LocalServer::in_recovery : care::LocalServer::primary;
}

void look_at_instance(VolumesSeen& seen, const std::string& data_dir) {
    seen.copies = postgres::kept_copies(data_dir);
    const DataDirectory state = postgres::inspect(data_dir);
    if (state != DataDirectory::valid && state != DataDirectory::unreadable) return seen.directories.clear();
    seen.server = local_server(data_dir);
    std::error_code no_link;
    const fs::path wal = fs::read_symlink(data_dir + "/pg_wal", no_link);
    if (!no_link && !postgres::exists(data_dir + "/pg_wal"))
        seen.missing.push_back(fmt::format("WAL directory {} is missing; mount its volume", wal.string()));
    if (const Status present = postgres::check_tablespaces_present(data_dir); !present)
        seen.missing.push_back(present.error().message);
}

bool is_written_by_postgres(const std::string& name) {
    const bool is_database = name.find_first_not_of("0123456789") == std::string::npos;
    return is_database || name.starts_with("PG_") ||
           std::ranges::count(kWrittenSubdirectories, std::string_view(name)) > 0;
}

// A directory that disappears meanwhile is no fault.
Status check_permissions(const postgres::Identity& identity, const fs::path& directory) {
    std::error_code error;
    if (!postgres::may_write(identity, directory) || !postgres::may_enter(identity, directory)) {
        if (!fs::is_directory(directory, error)) return {};
        return fail(fmt::format("user {} has no write permission for {}", identity.user, directory.string()));
    }
    // A database has no subdirectories, and may have millions of files.
    if (const std::string parent = directory.parent_path().filename();
        parent == "base" || parent.starts_with("PG_"))
        return {};
    for (fs::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error))
        if (std::error_code gone;
            is_written_by_postgres(entry->path().filename()) && entry->is_directory(gone))
            PGHERD_CHECK(check_permissions(identity, entry->path()));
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
    look_at_instance(seen, data_dir);
    const std::string directory = fs::path(reserve).parent_path().string();
    if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return cannot("create", directory);
    struct stat place{};
    if (::stat(directory.c_str(), &place) != 0) return cannot("stat", directory);
    seen.reserve_fits = place.st_dev == seen.devices.front();
    if (::stat(reserve.c_str(), &place) == 0) seen.reserve = place.st_size;
    return seen;
}

Status probe_writes(const postgres::Identity& identity, const std::string& directory) {
    PGHERD_CHECK(check_permissions(identity, directory));
    const Descriptor file(::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
    if (!file && (errno == EOPNOTSUPP || errno == EISDIR || errno == ENOENT)) return {};
    if (!file) return cannot("create a file in", directory);
    if (!write_all(file.get(), std::string(4096, 'x')) || ::fdatasync(file.get()) != 0)
        return cannot("write a file in", directory);
    return {};
}

Status make_reserve(const std::string& path, std::int64_t size) {
    const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file) return cannot("create", path);
    // A full file system may refuse to allocate even the blocks that the file has already.
    int error = ::lseek(file.get(), 0, SEEK_END) > size ? 0 : ::posix_fallocate(file.get(), 0, size);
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
