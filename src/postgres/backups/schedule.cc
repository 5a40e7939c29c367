#include "postgres/backups/schedule.h"

#include <algorithm>
#include <ranges>

#include "cluster/spec/cron.h"
#include "lib/base/hash.h"
#include "postgres/backups/window.h"

namespace pgherd::care {
namespace {

// A backup that has read invalid pages is repeated after this time. They are most likely still there before.
constexpr Duration kRepeatAfter = std::chrono::hours(24);

// The latest backup that has everything which one of `kind` would have.
const BackupSeen* latest_of(const Repository& repository, BackupKind kind) {
    const BackupSeen* latest = nullptr;
    for (const BackupSeen& backup : repository.backups)
        if (backup.kind <= kind) latest = &backup;
    return latest;
}

// The two newest backups have read invalid pages, and the last attempt is recent.
bool has_just_failed(const Repository& repository, WallTime now) {
    const auto& backups = repository.backups;
    return backups.size() >= 2 && backups.back().damaged && backups[backups.size() - 2].damaged &&
           now - backups.back().ended < kRepeatAfter;
}

// The full backups from which a recovery gets to the present or, before a major upgrade, to the end of their
// version. The oldest first.
std::vector<const BackupSeen*> sound_bases(const Repository& repository) {
    std::vector<const BackupSeen*> bases;
    const auto add = [&](const Repository& version) {
        const std::vector<Era> eras = eras_of(version);
        for (const BackupSeen& backup : version.backups)
            if (backup.kind == BackupKind::full && backup.good() && !eras.empty() &&
                eras.front().line().contains(backup.end))
                bases.push_back(&backup);
    };
    std::ranges::for_each(repository.former | std::views::reverse, add);
    add(repository);
    return bases;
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
    if (!broken.empty() && !has_just_failed(repository, now))
        return DueBackup{possible_kind(BackupKind::incremental, repository), std::string(broken),
                         !repository.backups.back().good()};
    if (has_come(wish.incremental, BackupKind::incremental)) return due(BackupKind::incremental, kOnTime);
    return std::nullopt;
}

// An incremental backup refers to the files of all backups since the last full one.
BackupKind possible_kind(BackupKind wanted, const Repository& repository) {
    for (const BackupSeen& backup : repository.backups | std::views::reverse) {
        if (!backup.good()) break;
        if (backup.kind == BackupKind::full) return wanted;
    }
    return BackupKind::full;
}

// pgBackRest keeps the newest full backup that is older than the retention period, even if it is useless.
std::optional<std::int64_t> retention_days(Duration keep, const Repository& repository, WallTime now) {
    const auto whole_days = [](auto span) { return std::chrono::ceil<std::chrono::days>(span); };
    const std::vector<const BackupSeen*> bases = sound_bases(repository);
    if (bases.empty() || repository.backups.empty() || bases.back()->ended < repository.backups.front().ended)
        return std::nullopt;
    const auto days = std::max(whole_days(keep), std::chrono::days(1));
    const BackupSeen* needed = bases.front();
    for (const BackupSeen* base : bases)
        if (base->ended < now - days) needed = base;
    const bool is_superseded = std::ranges::any_of(repository.backups, [&](const BackupSeen& backup) {
        return backup.kind == BackupKind::full && backup.ended > needed->ended && backup.ended < now - days;
    });
    return (is_superseded ? whole_days(now - needed->ended) : days).count();
}

}  // namespace pgherd::care
