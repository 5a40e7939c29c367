#include "postgres/backups/former_versions.h"

#include <algorithm>

#include <fmt/format.h>

#include "postgres/backups/window.h"

namespace pgherd::care {
namespace {

// LSNs go on growing across an upgrade.
bool has_begun_by(const Repository& version, const Target& target) {
    return std::ranges::any_of(version.backups, [&](const BackupSeen& backup) {
        if (target.kind == Target::Kind::time) return backup.ended <= target.time;
        if (target.kind == Target::Kind::lsn) return backup.end.lsn <= target.lsn;
        return target.kind == Target::Kind::backup && backup.label == target.text;
    });
}

// The times of files are rounded down.
WallTime last_sign_of(const Repository& version) {
    const WallTime sealed =
        version.seal && version.seal->complete ? version.seal->complete->time : WallTime{};
    return std::max(sealed, version.last_archived + std::chrono::seconds(1));
}

std::string end_of(const Repository& version) {
    const auto window = window_of(version);
    if (!window)
        return fmt::format("the newest backup of PostgreSQL {} is {}", version.major,
                           version.backups.back().label);
    return fmt::format("the latest recoverable time for PostgreSQL {} is {}", version.major,
                       to_iso(window->ends));
}

std::string beginning_of(const Repository& version) {
    if (version.backups.empty()) return fmt::format("there is no backup of PostgreSQL {} yet", version.major);
    return fmt::format("the first backup of PostgreSQL {} ended at {}", version.major,
                       to_iso(version.backups.front().ended));
}

}  // namespace

Result<const Repository*> former_version_with(const Target& target, const Repository& repository) {
    const Repository* later = &repository;
    if (has_begun_by(repository, target)) return nullptr;
    for (const Repository& former : repository.former) {
        if (!has_begun_by(former, target)) {
            later = &former;
            continue;
        }
        const std::vector<Era> eras = eras_of(former);
        const bool beyond =
            target.kind == Target::Kind::lsn
                ? std::ranges::all_of(eras, [&](const Era& era) { return era.end_of_wal() < target.lsn; })
                : target.kind == Target::Kind::time && target.time > last_sign_of(former);
        if (!beyond) return &former;
        return fail(ErrorCode::not_found,
                    fmt::format("{} is between a major upgrade and the first backup after it: {}, and {}",
                                target.text, end_of(former), beginning_of(*later)));
    }
    return nullptr;
}

Result<std::vector<Route>> routes_in_any_version(const Target& target, const Repository& repository,
                                                 WallTime now) {
    auto routes = routes_to(target, {repository}, std::nullopt, now);
    const bool is_absent = !routes && routes.error().code == ErrorCode::not_found;
    if (repository.former.empty() || !repository.trouble.empty()) return routes;
    if (target.kind == Target::Kind::latest && repository.backups.empty())
        return fail(ErrorCode::not_found,
                    fmt::format("{}; {}", beginning_of(repository), end_of(repository.former.front())));
    if (target.kind == Target::Kind::name || target.kind == Target::Kind::transaction) {
        if (!routes && !is_absent) return routes;
        std::vector<Route> all = routes.value_or(std::vector<Route>());
        for (const Repository& former : repository.former)
            if (const auto more = routes_to(target, {former}, std::nullopt, now))
                all.insert(all.end(), more->begin(), more->end());
        return all.empty() ? routes : all;
    }
    PGHERD_TRY(const Repository* former, former_version_with(target, repository));
    if (!former) {
        // The oldest version says best what is too early.
        const bool too_early =
            is_absent && target.kind != Target::Kind::latest && !has_begun_by(repository, target);
        return too_early ? routes_to(target, {repository.former.back()}, std::nullopt, now) : routes;
    }
    PGHERD_TRY(std::vector<Route> ways, routes_to(target, {*former}, std::nullopt, now));
    for (Route& way : ways)
        if (!way.gap)
            way.if_absent = fmt::format("the archived WAL ends before {}; {}", target.text, end_of(*former));
    return ways;
}

const Repository& version_of(const Route& route, const Repository& repository) {
    const auto former = std::ranges::find(repository.former, route.system_id, &Repository::system_id);
    return former == repository.former.end() ? repository : *former;
}

std::optional<Seal> closing_seal(const Repository& repository, const Checkmark& end) {
    if (!repository.seal || (repository.seal->complete && repository.seal->complete->time >= end.time))
        return std::nullopt;
    const std::vector<Era> eras = eras_of(repository);
    if (eras.empty() || !eras.front().line().contains(end.position)) return std::nullopt;
    const std::vector<BackupSeen> backups = eras.front().backups();
    if (backups.empty() || !eras.front().reaches(backups.front(), end.position.lsn)) return std::nullopt;
    Seal seal = *repository.seal;
    seal.complete = end;
    return seal;
}

}  // namespace pgherd::care
