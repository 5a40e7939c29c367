#include "steward/backup/backup_report.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

struct Placed {
    int repository;
    int major;
    const care::BackupSeen* backup;
};

// The oldest first.
std::vector<Placed> all_backups(const std::vector<care::Repository>& repositories, bool with_former = false) {
    std::vector<Placed> all;
    const auto add = [&](const care::Repository& version) {
        for (const care::BackupSeen& backup : version.backups)
            all.push_back({version.number, version.major, &backup});
    };
    for (const care::Repository& repository : repositories) {
        add(repository);
        if (with_former) std::ranges::for_each(repository.former, add);
    }
    std::ranges::sort(
        all, {}, [](const Placed& placed) { return std::pair(placed.backup->ended, placed.backup->end); });
    return all;
}

struct FormerVersion {
    std::size_t backups = 0;
    std::optional<care::Window> window;
};

void take_if_better(std::optional<care::Window>& best, const care::Repository& repository) {
    const auto window = care::window_of(repository);
    if (window && (!best || std::pair(window->ends, best->begins) > std::pair(best->ends, window->begins)))
        best = *window;
}

// By major version, the latest first.
std::map<int, FormerVersion, std::greater<>> former_versions(
    const std::vector<care::Repository>& repositories) {
    std::map<int, FormerVersion, std::greater<>> versions;
    for (const care::Repository& repository : repositories)
        for (const care::Repository& former : repository.former) {
            versions[former.major].backups += former.backups.size();
            take_if_better(versions[former.major].window, former);
        }
    return versions;
}

std::string count_of_backups(std::size_t count) {
    return fmt::format("{} backup{}", count, count == 1 ? "" : "s");
}

double seconds(WallTime time) {
    return std::chrono::duration<double>(time.time_since_epoch()).count();
}

}  // namespace

bool has_backups(const std::vector<care::Repository>& repositories) {
    return !all_backups(repositories).empty();
}

std::optional<care::Window> best_window(const std::vector<care::Repository>& repositories) {
    std::optional<care::Window> best;
    for (const care::Repository& repository : repositories) take_if_better(best, repository);
    return best;
}

std::string summary(const std::vector<care::Repository>& repositories,
                    const std::optional<care::Window>& window) {
    const std::size_t count = all_backups(repositories).size();
    for (const care::Repository& repository : repositories)
        if (count == 0 && !repository.former.empty())
            return fmt::format(
                "no backup of PostgreSQL {} yet, so changes since the upgrade cannot be restored",
                repository.major);
    if (count == 0) return "no backup yet";
    const std::string backups = count_of_backups(count);
    if (!window) return backups + ", but point-in-time recovery cannot reach the present";
    return fmt::format("{}; each moment is recoverable from {}, up to {}", backups, to_iso(window->begins),
                       to_iso(std::chrono::floor<std::chrono::seconds>(window->ends)));
}

std::vector<std::string> past_damage(const std::vector<care::Repository>& repositories) {
    std::vector<std::string> texts;
    for (const care::Repository& repository : repositories) {
        const auto is_bad = std::not_fn(&care::BackupSeen::good);
        const auto count = std::ranges::count_if(repository.backups, is_bad);
        if (count > 0)
            texts.push_back(fmt::format("in {}, {}{}", repository.title(),
                                        std::ranges::find_if(repository.backups, is_bad)->why_useless(),
                                        count > 1 ? fmt::format(" ({} are unusable in all)", count) : ""));
        const auto window = care::window_of(repository);
        if (const auto gap = window ? window->gap : std::nullopt)
            texts.push_back(fmt::format("in {}, WAL file {} is {}, so its recovery window begins after that",
                                        repository.title(), gap->name(),
                                        repository.damaged_wal.contains(*gap) ? "damaged" : "missing"));
    }
    return texts;
}

std::vector<std::string> former_summaries(const std::vector<care::Repository>& repositories) {
    std::vector<std::string> texts;
    for (const auto& [major, version] : former_versions(repositories)) {
        std::string& text = texts.emplace_back(fmt::format(
            "{} of PostgreSQL {}, usable for a new cluster only", count_of_backups(version.backups), major));
        if (version.window)
            text += fmt::format(", recoverable from {} to {}", to_iso(version.window->begins),
                                to_iso(version.window->ends));
    }
    return texts;
}

void show_backups(const std::vector<care::Repository>& repositories,
                  const std::optional<care::Window>& window, api::DutyReport& shown) {
    auto& backups = shown.backups.emplace();
    for (const auto& [repository, major, backup] : all_backups(repositories, true))
        backups.push_back({.label = backup->label,
                           .repository = repository,
                           .postgres = major,
                           .type = std::string(care::to_string(backup->kind)),
                           .began = to_iso(backup->began),
                           .ended = to_iso(backup->ended),
                           .timeline = backup->end.timeline.value,
                           .lsn = to_string(backup->end.lsn),
                           .size = backup->size,
                           .stored = backup->stored,
                           .damaged = !backup->good()});
    if (window) shown.window = {.begins = to_iso(window->begins), .ends = to_iso(window->ends)};
    for (const Placed& placed : all_backups(repositories))
        if (placed.backup->good()) shown.newest_backup = to_iso(placed.backup->ended);
    for (const auto& [major, version] : former_versions(repositories))
        if (version.window)
            shown.former_windows.push_back(
                {major, to_iso(version.window->begins), to_iso(version.window->ends)});
}

void show_backups(const std::vector<care::Repository>& repositories,
                  const std::optional<care::Window>& window, Exposition& metrics) {
    const std::vector<Placed> all = all_backups(repositories);
    metrics.family("pgherd_steward_backup_ended_timestamp_seconds");
    for (const auto kind :
         {care::BackupKind::full, care::BackupKind::differential, care::BackupKind::incremental}) {
        const auto latest = std::find_if(all.rbegin(), all.rend(), [&](const Placed& placed) {
            return placed.backup->kind <= kind && placed.backup->good();
        });
        if (latest != all.rend())
            metrics.sample(seconds(latest->backup->ended), {{"type", care::to_string(kind)}});
    }
    if (!window) return;
    metrics.single("pgherd_steward_backup_window_begins_timestamp_seconds", seconds(window->begins));
    metrics.single("pgherd_steward_backup_window_ends_timestamp_seconds", seconds(window->ends));
}

}  // namespace pgherd::steward
