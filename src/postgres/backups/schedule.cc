#include "postgres/backups/schedule.h"

#include <algorithm>

#include "cluster/spec/cron.h"
#include "lib/base/hash.h"

namespace pgherd::care {
namespace {

// A backup that is of no use is repeated after this time. The cause is most likely still there before.
constexpr Duration kRepeatAfter = std::chrono::hours(24);

// The latest backup that has everything which one of `kind` would have.
const BackupSeen* latest_of(const Repository& repository, BackupKind kind) {
    const BackupSeen* latest = nullptr;
    for (const BackupSeen& backup : repository.backups)
        if (backup.kind <= kind) latest = &backup;
    return latest;
}

// The two newest backups are of no use, and the last attempt is recent.
bool has_just_failed(const Repository& repository, WallTime now) {
    const auto& backups = repository.backups;
    return backups.size() >= 2 && !backups.back().good() && !backups[backups.size() - 2].good() &&
           now - backups.back().ended < kRepeatAfter;
}

}  // namespace

bool is_due(const std::string& schedule, std::optional<WallTime> latest, WallTime now, Duration shift) {
    const auto whole = std::chrono::floor<std::chrono::seconds>(shift);
    const auto cron = parse_cron(schedule);
    const auto moment = cron ? latest_moment(*cron, now + whole) : std::nullopt;
    return moment && latest && *latest + whole < *moment;
}

Duration delay_of(std::string_view cluster, Duration jitter) {
    const std::int64_t most = jitter / std::chrono::seconds(1);
    if (most <= 0) return {};
    return std::chrono::seconds(hash_of(cluster) % (static_cast<std::uint64_t>(most) + 1));
}

std::optional<DueBackup> due_backup(const BackupWish& wish, const Repository& repository, WallTime now,
                                    std::string_view broken, Duration shift) {
    if (!latest_of(repository, BackupKind::full))
        return DueBackup{BackupKind::full, "no full backup exists yet"};
    const auto has_come = [&](const std::string& schedule, BackupKind kind) {
        return is_due(schedule, latest_of(repository, kind)->began, now, shift);
    };
    const auto due = [&](BackupKind kind, std::string_view why) {
        return DueBackup{possible_kind(kind, repository), std::string(why)};
    };
    constexpr std::string_view kOnTime = "scheduled";
    if (has_come(wish.full, BackupKind::full)) return due(BackupKind::full, kOnTime);
    if (has_come(wish.differential, BackupKind::differential)) return due(BackupKind::differential, kOnTime);
    if (!broken.empty() && !has_just_failed(repository, now)) return due(BackupKind::incremental, broken);
    if (has_come(wish.incremental, BackupKind::incremental)) return due(BackupKind::incremental, kOnTime);
    return std::nullopt;
}

BackupKind possible_kind(BackupKind wanted, const Repository& repository) {
    const BackupSeen* full = latest_of(repository, BackupKind::full);
    return full && full->good() && repository.backups.back().good() ? wanted : BackupKind::full;
}

}  // namespace pgherd::care
