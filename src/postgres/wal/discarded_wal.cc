#include "postgres/wal/discarded_wal.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/wal/room.h"
#include "postgres/wal/stored_wal.h"

namespace pgherd::postgres {

namespace {

constexpr std::uint64_t kMostKeptWal = 256 << 20;
constexpr auto kReportedFor = std::chrono::hours(24);

std::string discarded_wal_path(const std::string& data_dir) {
    return data_dir + ".discarded-wal";
}

// Returns how many of the files were copied.
std::size_t copy_while_there_is_room(const Identity& identity, const std::string& data_dir,
                                     const std::vector<std::string>& files) {
    std::uint64_t room = std::min(kMostKeptWal, room_left(data_dir).value_or(0) / 4);
    std::size_t copied = 0;
    for (const std::string& file : files) {
        const auto bytes = read_file(fmt::format("{}/pg_wal/{}", data_dir, file), "WAL file", room);
        if (!bytes || !write_file(identity, fmt::format("{}/{}", discarded_wal_path(data_dir), file), *bytes,
                                  0600, Sync::later))
            break;
        room -= bytes->size();
        ++copied;
    }
    return copied;
}

}  // namespace

Result<std::string> keep_discarded_wal(const Identity& identity, const std::string& data_dir,
                                       const UpstreamHistory& source, const std::string& remark) {
    PGHERD_TRY(const OwnWal own, read_wal_beyond_fork(data_dir, source.switchpoints, source.timeline));
    if (own.commits == 0) return std::string();
    const std::string place = discarded_wal_path(data_dir);
    PGHERD_CHECK(remove_tree(place));
    PGHERD_CHECK(make_directory(identity, place));
    const std::size_t copied = copy_while_there_is_room(identity, data_dir, own.files);
    std::string summary = fmt::format(
        "A rewind has discarded {} commit{} that the new primary did not have, in {} bytes of WAL from {} to "
        "{}. {} in {}.",
        own.commits, own.commits == 1 ? "" : "s", bytes_between(own.fork, own.end), to_string(own.fork),
        to_string(own.end),
        copied == own.files.size()
            ? "That WAL is kept"
            : fmt::format("Only {} of its {} files are kept", copied, own.files.size()),
        place);
    if (!remark.empty()) summary += " " + remark;
    PGHERD_CHECK(write_file(identity, place + "/summary", summary + "\n"));
    return summary;
}

std::string recently_discarded_wal(const std::string& data_dir) {
    const std::string summary = discarded_wal_path(data_dir) + "/summary";
    std::error_code error;
    const auto written = std::filesystem::last_write_time(summary, error);
    if (error || std::filesystem::file_time_type::clock::now() - written > kReportedFor) return {};
    return std::string(trim(read_file(summary, {}, 4096).value_or("")));
}

}  // namespace pgherd::postgres
