#include "postgres/server/room.h"

#include <algorithm>

#include <sys/statvfs.h>

namespace pgherd::postgres {

namespace {

std::optional<std::uint64_t> room_at(const std::string& path) {
    struct statvfs volume{};
    if (::statvfs(path.c_str(), &volume) != 0) return std::nullopt;
    return std::uint64_t{volume.f_bavail} * volume.f_frsize;
}

}  // namespace

std::optional<std::uint64_t> room_left(const std::string& data_dir) {
    const auto data = room_at(data_dir), wal = room_at(data_dir + "/pg_wal");
    return data && wal ? std::min(data, wal) : data;
}

}  // namespace pgherd::postgres
