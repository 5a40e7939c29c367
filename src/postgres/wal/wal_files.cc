#include "postgres/wal/wal_files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ranges>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "postgres/formats/wal_reader.h"
#include "postgres/host/datadir.h"
#include "postgres/wal/wal_directory.h"

namespace pgherd::postgres {

namespace {

constexpr auto kNameLength = WalDirectory::kNameLength;
constexpr auto kPageSize = WalReader::kPageSize;

// After a promotion, and before the checkpoint that follows, only the second one is the new timeline.
Timeline last_timeline(const ControlData& control) {
    return std::max(control.timeline, control.min_recovery_timeline);
}

Status copy_beginning(const WalDirectory& wal, const WalCopy& copy, std::uint64_t length) {
    const Descriptor from = wal.open(copy.from, O_RDONLY), to = wal.open(copy.to, O_WRONLY);
    while (from && to && length > 0) {
        const ssize_t sent = ::sendfile(to.get(), from.get(), nullptr, length);
        if (sent <= 0) break;
        length -= static_cast<std::uint64_t>(sent);
    }
    if (length == 0 && ::fsync(to.get()) == 0) return {};
    return fail(fmt::format("cannot complete WAL file {}{} from {}: {}", wal.path, copy.to, copy.from,
                            std::strerror(errno)));
}

}  // namespace

Status complete_first_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    for (std::size_t i = 1; i < wal.beginnings.size(); ++i) {
        const auto [timeline, begin] = wal.beginnings[i];
        const std::string file = wal.name(timeline, begin);
        const std::uint64_t shared = begin.value % wal.file_size;
        if (shared == 0 || !wal.has(file) || wal.reaches(file, begin)) continue;
        std::size_t parent = i - 1;
        while (parent > 0 && wal.beginnings[parent].lsn >= begin) --parent;  // it has no record of its own
        const std::string source = wal.name(wal.beginnings[parent].timeline, begin);
        if (wal.reaches(source, begin)) PGHERD_CHECK(copy_beginning(wal, {source, file}, shared));
    }
    return {};
}

Status extend_short_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    const auto size = static_cast<off_t>(wal.file_size);
    for (const std::string& name : wal.names) {
        struct stat status{};
        if (!wal.beginning_of(name) || ::stat((wal.path + name).c_str(), &status) != 0 ||
            status.st_size >= size)
            continue;
        PGHERD_TRY(const bool unarchived, is_there(fmt::format("{}archive_status/{}.ready", wal.path, name)));
        if (unarchived) continue;
        const Descriptor file = wal.open(name, O_WRONLY);
        if (!file || ::ftruncate(file.get(), size) != 0 || ::fsync(file.get()) != 0)
            return fail(fmt::format("cannot extend WAL file {}{}: {}", wal.path, name, std::strerror(errno)));
    }
    return {};
}

Result<std::string> wal_file_name(const std::string& data_dir, WalPosition position) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    if (wal.file_size == 0) return fail(fmt::format("{} has no WAL file", wal.path));
    return wal.name(position.timeline, position.lsn);
}

std::uint64_t wal_to_recover(const std::string& data_dir, Lsn redo) {
    constexpr std::uint64_t kEnough = 64 << 20;
    const auto wal = read_wal_directory(data_dir);
    if (!wal || wal->file_size == 0) return 0;
    std::uint64_t total = 0;
    for (Lsn at = redo; total < kEnough;) {
        const Lsn next{(at.value / wal->file_size + 1) * wal->file_size};
        Timeline timeline;
        for (const WalPosition& begin : wal->beginnings)
            if (begin.lsn < next) timeline = begin.timeline;
        const std::string file = wal->name(timeline, at);
        // The pages before `low` are written, and those from `high` on are not.
        std::uint64_t low = at.value / kPageSize, high = next.value / kPageSize;
        while (low < high) {
            const std::uint64_t page = (low + high) / 2;
            if (wal->reaches(file, Lsn{page * kPageSize + 1}))
                low = page + 1;
            else
                high = page;
        }
        if (low * kPageSize <= at.value) break;
        total += low * kPageSize - at.value;
        at = next;
    }
    return std::min(total, kEnough);
}

bool continues_wal_of(const std::string& data_dir, const ControlData& control, const Switchpoints& other) {
    const Timeline own = last_timeline(control);
    const auto left = std::ranges::find(other, own, &Switchpoints::value_type::first);
    const auto wal = read_wal_directory(data_dir);
    if (left == other.end() || !wal || wal->file_size == 0 || wal->beginnings.back().timeline > own)
        return false;
    const Lsn end = left->second;
    return end > control.checkpoint && wal->reaches(wal->name(own, Lsn{end.value - 1}), end) &&
           wal->has_nothing_from(own, end);
}

Result<std::vector<std::string>> common_wal_files(const std::string& data_dir, const ControlData& control,
                                                  Switchpoints other, Timeline others_timeline) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    PGHERD_TRY(const std::vector<HistoryLine> history, read_history(data_dir, last_timeline(control)));
    constexpr Lsn kOpen{~std::uint64_t{0}};
    Switchpoints own;
    for (const HistoryLine& line : history) own.emplace_back(line.timeline, line.lsn);
    own.emplace_back(last_timeline(control), kOpen);
    other.emplace_back(others_timeline, kOpen);
    std::vector<std::string> common;
    for (std::size_t i = 0; i < std::min(own.size(), other.size()) && own[i].first == other[i].first; ++i) {
        const Lsn end = std::min(own[i].second, other[i].second);
        if (end == kOpen || wal.file_size == 0) break;
        const std::string first = wal.name(own[i].first, Lsn{}), last = wal.name(own[i].first, end);
        for (const std::string& file : wal.names)
            if (file.size() == kNameLength && file >= first && file < last) common.push_back(file);
        if (own[i].second != other[i].second) break;
    }
    return common;
}

Result<std::vector<std::string>> spare_wal_files(const std::string& data_dir) {
    constexpr std::size_t kLeft = 2;
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    std::vector<std::string> spare;
    for (const std::string& file : wal.names | std::views::reverse) {
        const auto begin = wal.beginning_of(file);
        if (!begin) continue;
        if (!wal.has_nothing_from(begin->timeline, begin->lsn)) break;
        spare.push_back(file);
    }
    spare.resize(spare.size() - std::min(spare.size(), kLeft));
    return spare;
}

Result<std::vector<std::string>> unwritten_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    std::vector<std::string> unwritten;
    for (const std::string& file : wal.names) {
        const auto begin = wal.beginning_of(file);
        if (!begin || begin->timeline >= wal.beginnings.back().timeline) continue;
        // A file that the standby has received is marked, and stays even if it is damaged.
        PGHERD_TRY(const bool received, is_there(fmt::format("{}archive_status/{}.done", wal.path, file)));
        if (!received && wal.has_nothing_from(begin->timeline, begin->lsn)) unwritten.push_back(file);
    }
    return unwritten;
}

Result<std::vector<WalCopy>> missing_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    std::vector<WalCopy> copies;
    const auto will_be_there = [&](const std::string& file) {
        return wal.has(file) || std::ranges::contains(copies, file, &WalCopy::to);
    };
    for (const std::string& file : wal.names) {
        const std::string name = file.substr(0, kNameLength);
        if (file == name + ".partial" && !wal.has(name)) copies.push_back({file, name});
    }
    for (std::size_t i = wal.beginnings.size(); i-- > 1;) {
        const WalPosition &child = wal.beginnings[i], &parent = wal.beginnings[i - 1];
        const WalCopy copy{wal.name(child.timeline, child.lsn), wal.name(parent.timeline, child.lsn)};
        if (parent.lsn >= child.lsn && will_be_there(copy.from) && !will_be_there(copy.to))
            copies.push_back(copy);
    }
    return copies;
}

}  // namespace pgherd::postgres
