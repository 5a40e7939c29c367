#include "postgres/wal/stored_wal.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>
#include <ranges>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "postgres/backups/line.h"
#include "postgres/backups/wal_file.h"
#include "postgres/formats/wal_format.h"
#include "postgres/formats/wal_reader.h"
#include "postgres/host/datadir.h"
#include "postgres/wal/clean_stop.h"
#include "postgres/wal/wal_directory.h"

namespace pgherd::postgres {

namespace {

// The first file of this timeline has only what it shares with the timeline before.
bool has_no_record(const WalDirectory& wal, WalPosition begin) {
    const Lsn next_file{(begin.lsn.value / wal.file_size + 1) * wal.file_size};
    return wal.has(wal.name(begin.timeline, begin.lsn)) && wal.has_nothing_from(begin.timeline, begin.lsn) &&
           !wal.reaches(wal.name(begin.timeline, next_file), Lsn{next_file.value + 1});
}

Result<bool> is_unreachable(const std::string& data_dir, const ControlData& control, Timeline later) {
    if (later <= std::max(control.timeline, control.min_recovery_timeline)) return false;
    PGHERD_TRY(const std::vector<HistoryLine> history, read_history(data_dir, later));
    const auto left_at = [&](Timeline timeline) {
        const auto line = std::ranges::find(history, timeline, &HistoryLine::timeline);
        return line == history.end() ? Lsn() : line->lsn;
    };
    return control.checkpoint >= left_at(control.timeline) ||
           control.min_recovery_end > left_at(control.min_recovery_timeline);
}

// With `control`, timelines that PostgreSQL can no longer switch to are ignored.
Result<WalDirectory> read_own_history(const std::string& data_dir, const ControlData* control = nullptr) {
    PGHERD_TRY(WalDirectory wal, read_wal_directory(data_dir));
    Timeline own;
    for (const std::string& file : wal.names) {
        const auto begin = wal.beginning_of(file);
        // A promotion that has failed may leave a WAL file without a history file.
        if (!begin || (own.known() && !wal.has(care::history_name(begin->timeline)))) continue;
        if (control && own.known() && begin->timeline != own) {
            PGHERD_TRY(const bool unreachable, is_unreachable(data_dir, *control, begin->timeline));
            if (unreachable) continue;
        }
        own = begin->timeline;
    }
    PGHERD_TRY(wal.beginnings, timeline_beginnings(data_dir, own));
    if (wal.beginnings.size() < 2 || !has_no_record(wal, wal.beginnings.back())) return wal;
    const Timeline parent = wal.beginnings[wal.beginnings.size() - 2].timeline;
    if (wal.has(wal.name(parent, Lsn{wal.beginnings.back().lsn.value - 1}))) wal.beginnings.pop_back();
    return wal;
}

// The pages of one history. As for PostgreSQL, the file of a later timeline hides that of an earlier one.
class StoredPages {
  public:
    explicit StoredPages(const WalDirectory& wal) : wal_(wal) {}

    std::span<const char> operator()(Lsn page) {
        if (page < begin_ || page.value + WalReader::kPageSize > begin_.value + bytes_.size()) load(page);
        if (bytes_.size() < WalReader::kPageSize) return {};
        return std::span(bytes_).subspan(page.value - begin_.value, WalReader::kPageSize);
    }
    bool has_file_with(Lsn position) const { return !file_with(position).empty(); }
    // A file that could not be read says nothing about the end of the WAL.
    Status status() const { return status_; }

    std::string file_with(Lsn position) const {
        for (const WalPosition& begin : wal_.beginnings | std::views::reverse) {
            std::string file = wal_.name(begin.timeline, position);
            if (begin.lsn.value / wal_.file_size <= position.value / wal_.file_size && wal_.has(file))
                return file;
        }
        return {};
    }

  private:
    void load(Lsn page) {
        constexpr std::size_t kChunk = 16 * WalReader::kPageSize;
        begin_ = page;
        bytes_.clear();
        const std::string name = file_with(page);
        if (name.empty()) return;
        bytes_.resize(kChunk);
        const Descriptor file = wal_.open(name, O_RDONLY);
        const ssize_t got =
            file ? ::pread(file.get(), bytes_.data(), kChunk, static_cast<off_t>(page.value % wal_.file_size))
                 : -1;
        if (got < 0)
            status_ = fail(fmt::format("cannot read {}{}: {}", wal_.path, name, std::strerror(errno)));
        bytes_.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    }

    const WalDirectory& wal_;
    Lsn begin_;
    std::vector<char> bytes_;
    Status status_;
};

// A PostgreSQL that was built with another page size says so at the beginning of each file.
bool has_other_page_size(StoredPages& pages, Lsn file_begin) {
    const auto page = pages(file_begin);
    return !page.empty() && number_at<std::uint64_t>(page, wal_page::kAddress) == file_begin.value &&
           number_at<std::uint32_t>(page, wal_page::kPageSize) != WalReader::kPageSize;
}

// pg_resetwal removes all files, and begins a later one with a record that has no predecessor.
bool was_reset_after(const WalDirectory& wal, StoredPages& pages, Lsn position) {
    return std::ranges::any_of(wal.names, [&](const std::string& file) {
        const auto begin = wal.beginning_of(file);
        if (!begin || begin->lsn <= position) return false;
        const auto first = WalReader(std::ref(pages), wal.file_size, begin->lsn).next();
        return first && !first->previous.valid();
    });
}

// In the cluster's WAL a record begins at `boundary`. In rewritten WAL, one begins there only by chance.
bool is_rewritten(const std::string& data_dir, const WalDirectory& wal, StoredPages& pages, Lsn boundary) {
    if (!pages.has_file_with(boundary))
        return was_reset_after(wal, pages, boundary) && !was_stopped_cleanly_after(data_dir, boundary);
    return !WalReader(std::ref(pages), wal.file_size, boundary).next();
}

// Where two histories part; nothing if the other one is still on the last timeline of this one.
std::optional<Lsn> fork_of(const std::vector<WalPosition>& own, Switchpoints other,
                           Timeline others_timeline) {
    constexpr Lsn kOpen{~std::uint64_t{0}};
    other.emplace_back(others_timeline, kOpen);
    Lsn own_end = kOpen;
    for (const WalPosition& begin : own | std::views::reverse) {
        if (const auto left = std::ranges::find(other, begin.timeline, &Switchpoints::value_type::first);
            left != other.end()) {
            own_end = std::min(own_end, left->second);
            break;
        }
        own_end = begin.lsn;
    }
    return own_end == kOpen ? std::nullopt : std::optional(own_end);
}

bool has_wal_after(const WalDirectory& wal, WalPosition position) {
    if (wal.reaches(wal.name(position.timeline, position.lsn), Lsn{position.lsn.value + 1}) &&
        !wal.has_nothing_from(position.timeline, position.lsn))
        return true;
    return std::ranges::any_of(wal.names, [&](const std::string& file) {
        const auto begin = wal.beginning_of(file);
        return begin && begin->timeline == position.timeline && begin->lsn > position.lsn &&
               wal.reaches(file, Lsn{begin->lsn.value + 1});
    });
}

}  // namespace

Result<WalOnDisk> read_stored_wal(const std::string& data_dir, const ControlData& control,
                                  WalPosition acknowledged) {
    // The recovery from a backup begins elsewhere, and may get all of its WAL from outside.
    PGHERD_TRY(const bool is_backup, starts_from_backup(data_dir));
    if (is_backup) return WalOnDisk{};
    PGHERD_CHECK(complete_first_wal_files(data_dir));
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir, &control));
    if (wal.file_size == 0) return WalOnDisk{.end = {control.timeline, control.redo}};
    StoredPages pages(wal);
    if (has_other_page_size(pages, Lsn{control.redo.value / wal.file_size * wal.file_size}))
        return WalOnDisk{};
    WalReader reader(std::ref(pages), wal.file_size, control.redo);
    const bool standby = control.state == ControlState::in_archive_recovery ||
                         control.state == ControlState::shut_down_in_recovery;
    Lsn end_of_records = control.redo;
    while (reader.next()) {
        end_of_records = reader.end();
        if (standby && reader.end() > std::max(control.checkpoint, control.min_recovery_end)) break;
    }
    const Timeline timeline = wal.beginnings.back().timeline;
    const bool rewritten = !standby && acknowledged.timeline == timeline &&
                           acknowledged.lsn < end_of_records &&
                           is_rewritten(data_dir, wal, pages, acknowledged.lsn);
    PGHERD_CHECK(pages.status());
    return WalOnDisk{.end = {timeline, reader.end()}, .rewritten = rewritten};
}

Result<Timeline> timeline_with_own_commits(const std::string& data_dir, const Switchpoints& other,
                                           Timeline others_timeline) {
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir));
    const Timeline own = wal.beginnings.back().timeline;
    const auto fork = fork_of(wal.beginnings, other, others_timeline);
    if (!fork || wal.file_size == 0) return Timeline{};
    StoredPages pages(wal);
    WalReader reader(std::ref(pages), wal.file_size, *fork);
    while (const auto record = reader.next())
        if (record->commits) return own;
    const bool goes_on_behind_a_gap = std::ranges::any_of(wal.names, [&](const std::string& file) {
        const auto begin = wal.beginning_of(file);
        return begin && begin->timeline == own && begin->lsn > reader.end() &&
               wal.reaches(file, Lsn{begin->lsn.value + 1});
    });
    return goes_on_behind_a_gap || !pages.status() ? own : Timeline{};
}

Result<Surplus> surplus_over(const std::string& data_dir, const ControlData& control,
                             const UpstreamHistory& other) {
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir));
    if (wal.file_size == 0) return Surplus::unknown;
    PGHERD_TRY(const bool missed_fork, is_unreachable(data_dir, control, wal.beginnings.back().timeline));
    if (missed_fork) return Surplus::unknown;
    PGHERD_TRY(const Timeline own, timeline_with_own_commits(data_dir, other.switchpoints, other.timeline));
    if (own.known()) return Surplus::diverged_commits;
    const Lsn applied = std::max(control.checkpoint, control.min_recovery_end);
    const auto fork = fork_of(wal.beginnings, other.switchpoints, other.timeline);
    if (!fork)
        return applied > other.position || has_wal_after(wal, {other.timeline, other.position})
                   ? Surplus::unknown
                   : Surplus::none;
    if (applied <= *fork) return Surplus::none;
    // The tables have changes from after the fork. Only intact WAL shows that none of them was committed.
    StoredPages pages(wal);
    WalReader reader(std::ref(pages), wal.file_size, *fork);
    while (reader.next())
        if (reader.end() >= applied) return Surplus::none;
    return Surplus::unknown;
}

Result<OwnWal> read_wal_beyond_fork(const std::string& data_dir, const Switchpoints& other,
                                    Timeline others_timeline) {
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir));
    const auto fork = fork_of(wal.beginnings, other, others_timeline);
    if (!fork || wal.file_size == 0) return OwnWal{};
    StoredPages pages(wal);
    WalReader reader(std::ref(pages), wal.file_size, *fork);
    OwnWal own{.fork = *fork};
    while (const auto record = reader.next()) own.commits += record->commits ? 1 : 0;
    own.end = reader.end();
    for (Lsn at{fork->value / wal.file_size * wal.file_size}; at < own.end; at.value += wal.file_size)
        own.files.push_back(pages.file_with(at));
    return own;
}

Result<bool> has_wal_past_newest_fork(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir));
    PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
    if (wal.file_size == 0 || newest <= wal.beginnings.back().timeline) return false;
    PGHERD_TRY(const std::vector<HistoryLine> history, read_history(data_dir, newest));
    Switchpoints switchpoints;
    for (const HistoryLine& line : history) switchpoints.emplace_back(line.timeline, line.lsn);
    const auto fork = fork_of(wal.beginnings, std::move(switchpoints), newest);
    StoredPages pages(wal);
    return fork && WalReader(std::ref(pages), wal.file_size, *fork).next();
}

Status forget_later_timelines(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_own_history(data_dir));
    while (true) {
        PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
        if (newest <= wal.beginnings.back().timeline) return {};
        PGHERD_CHECK(remove_file(history_path(data_dir, newest)));
    }
}

Result<bool> is_newest_timeline_unreachable(const std::string& data_dir, const ControlData& control) {
    PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
    return is_unreachable(data_dir, control, newest);
}

Status forget_unreachable_timelines(const std::string& data_dir, const ControlData& control) {
    while (true) {
        PGHERD_TRY(const bool unreachable, is_newest_timeline_unreachable(data_dir, control));
        if (!unreachable) return {};
        PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
        PGHERD_CHECK(remove_file(history_path(data_dir, newest)));
    }
}

}  // namespace pgherd::postgres
