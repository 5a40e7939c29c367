#include "steward/backup/backup_report.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

struct Placed {
    int repository;
    const care::BackupSeen* backup;
};

// The oldest first.
std::vector<Placed> all_backups(const std::vector<care::Repository>& repositories) {
    std::vector<Placed> all;
    for (const care::Repository& repository : repositories)
        for (const care::BackupSeen& backup : repository.backups) all.push_back({repository.number, &backup});
    std::ranges::sort(
        all, {}, [](const Placed& placed) { return std::pair(placed.backup->ended, placed.backup->end); });
    return all;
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
    for (const care::Repository& repository : repositories) {
        const auto window = care::window_of(repository);
        if (window &&
            (!best || std::pair(window->ends, best->begins) > std::pair(best->ends, window->begins)))
            best = *window;
    }
    return best;
}

std::string summary(const std::vector<care::Repository>& repositories,
                    const std::optional<care::Window>& window) {
    const std::size_t count = all_backups(repositories).size();
    if (count == 0) return "there is no backup yet";
    const std::string backups = fmt::format("{} backup{}", count, count == 1 ? "" : "s");
    if (!window) return backups + ", but no recovery window up to the present";
    const std::string gap =
        window->gap ? fmt::format(" (before that, the WAL file {} is missing)", window->gap->name()) : "";
    return fmt::format("{}; each moment since {} can be restored, up to {}{}", backups,
                       to_iso(window->begins), to_iso(std::chrono::floor<std::chrono::seconds>(window->ends)),
                       gap);
}

void show_backups(const std::vector<care::Repository>& repositories,
                  const std::optional<care::Window>& window, JsonObject& shown) {
    boost::json::array backups;
    for (const auto& [repository, backup] : all_backups(repositories))
        backups.push_back(JsonObject{{"label", backup->label},
                                     {"repository", repository},
                                     {"type", Json(care::to_string(backup->kind))},
                                     {"began", to_iso(backup->began)},
                                     {"ended", to_iso(backup->ended)},
                                     {"timeline", backup->end.timeline.value},
                                     {"lsn", to_string(backup->end.lsn)},
                                     {"size", backup->size},
                                     {"stored", backup->stored},
                                     {"damaged", !backup->good()}});
    shown["backups"] = std::move(backups);
    if (window)
        shown["window"] = JsonObject{{"begins", to_iso(window->begins)}, {"ends", to_iso(window->ends)}};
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
