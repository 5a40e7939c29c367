#include "postgres/backups/ownership.h"

#include <algorithm>

#include <fmt/format.h>

#include "postgres/backups/window.h"

namespace pgherd::care {
namespace {

Verdict foreign(std::string_view whose, std::string_view other_way) {
    return {Verdict::Kind::foreign,
            fmt::format("{}, so nothing is written to it. Give this cluster another `path`, or {}", whose,
                        other_way)};
}

// An owner that writes no seals is known by its WAL.
Seal owner_of(const Repository& repository, const Claimant& cluster) {
    if (repository.seal) return *repository.seal;
    const std::vector<Era> eras = eras_of(repository);
    return {.founding = eras.empty() ? Founding{} : eras.front().line().founding(),
            .home = cluster.home,
            .written = repository.last_archived};
}

// The cluster would write files under names that the repository has for other WAL. A history that is a part
// of the cluster's was truncated.
bool collides(const Repository& repository, const Claimant& cluster) {
    return repository.newest_timeline() > cluster.timeline ||
           !cluster.history.starts_with(repository.history(cluster.timeline));
}

// Whether the owner has done nothing since this cluster has parted from it.
bool succeeds(const Repository& repository, const Seal& owner, const Line& line, const Claimant& cluster) {
    if (owner.founding != line.founding())
        return owner.written <= line.founding().time &&
               repository.newest_timeline() < line.founding().timeline;
    return owner.written <= cluster.running_since &&
           (!owner.complete || line.contains(owner.complete->position));
}

std::string to_second(WallTime time) {
    return to_iso(std::chrono::floor<std::chrono::seconds>(time));
}

std::string another_copy(const Seal& owner) {
    return fmt::format("it belongs to another copy of this cluster{}, which last wrote to it at {}",
                       owner.home.empty() ? "" : " (" + owner.home + ")", to_second(owner.written));
}

// Why a cluster that was made from backups does not take their repository over by itself. Empty if it does.
std::string why_consent_is_needed(const Seal& owner, const Line& line, const Claimant& cluster,
                                  OwnersHome home) {
    if (owner.founding == line.founding()) return {};
    const auto known = line.takeover().value_or(Takeover{}).former_end;
    if (owner.complete && known && owner.complete->position > known->position &&
        !line.contains(owner.complete->position))
        return fmt::format(
            "it has changes up to {}, but this cluster was created from backups that ended at {}. To get "
            "those "
            "changes, create the cluster again",
            to_second(owner.complete->time), to_second(known->time));
    if (owner.home == cluster.home || home == OwnersHome::gone) return {};
    return another_copy(owner) + ". If that cluster may come back, give this one another `path`";
}

// No waiting helps here: once pgBackRest has gone over to the new version, the owner cannot archive any more.
// The predecessor's last seal may have been on its way when the upgrade began.
Verdict judge_after_upgrade(const Repository& repository, const Claimant& cluster, const Predecessor& before,
                            OwnersHome home) {
    const Verdict outdated{Verdict::Kind::outdated,
                           fmt::format("it is not prepared for PostgreSQL {} yet", cluster.major)};
    if (!repository.seal && repository.segments.empty()) return outdated;
    const Seal owner = owner_of(repository, cluster);
    if (home == OwnersHome::there || owner.written > before.ended + kOwnerSilence ||
        before.as_owner.value_or(owner.founding) != owner.founding)
        return foreign(another_copy(owner), "delete its backups if they are no longer needed");
    const bool same_home = owner.home == cluster.home;
    const bool gone = home == OwnersHome::gone;
    if (before.as_owner ? same_home || gone : same_home && gone) return outdated;
    return {Verdict::Kind::unproven,
            fmt::format("it has backups of PostgreSQL {} that may belong to another copy of this cluster, so "
                        "nothing is written to it. Give this cluster another `path`",
                        before.major)};
}

}  // namespace

Verdict judge_ownership(const Repository& repository, const Claimant& cluster, OwnersHome home,
                        WallTime now) {
    constexpr std::string_view kFromThem = "create it from these backups with `backup.origin`";
    if (!repository.has_stanza) return {};
    for (const Predecessor& before : cluster.predecessors)
        if (repository.system_id == before.system_id && repository.major == before.major)
            return judge_after_upgrade(repository, cluster, before, home);
    if (repository.system_id != cluster.system_id &&
        std::ranges::count(repository.former, cluster.system_id, &Repository::system_id) > 0)
        return foreign(fmt::format("it belongs to a copy of this cluster that was upgraded to PostgreSQL {}",
                                   repository.major),
                       kFromThem);
    if (repository.system_id != cluster.system_id || repository.major != cluster.major)
        return foreign(fmt::format("it belongs to another cluster with the same name (PostgreSQL {} with "
                                   "system identifier {}; this is {} with {})",
                                   repository.major, repository.system_id, cluster.major, cluster.system_id),
                       fmt::format("{}, or delete them if they are no longer needed", kFromThem));
    if (!repository.seal && repository.segments.empty()) return {};
    const Line line(cluster.timeline, cluster.history);
    const Seal owner = owner_of(repository, cluster);
    const bool linked = !owner.link.empty() && owner.link == cluster.link;
    if (linked && owner.term > cluster.term)
        return {Verdict::Kind::foreign,
                "the other site has become the primary site and writes to it. Stop the applications here, "
                "and restore the connection between the sites"};
    const bool same = owner.founding == line.founding() && (linked || owner.home == cluster.home);
    if (!same && (home == OwnersHome::there || !succeeds(repository, owner, line, cluster)))
        return foreign(another_copy(owner), fmt::format("remove the other one and then {}", kFromThem));
    if (collides(repository, cluster))
        return foreign(
            fmt::format("it contains timeline {} from a later state of this cluster, or from a copy",
                        repository.newest_timeline().value),
            kFromThem);
    if (const std::string why = why_consent_is_needed(owner, line, cluster, home);
        !why.empty() && cluster.claims != repository.name)
        return {Verdict::Kind::unclaimed,
                fmt::format("{}. To take the repository over, run `pgherd ctl backup --claim {}`", why,
                            repository.name)};
    if (same || home == OwnersHome::gone || now - owner.written >= kOwnerSilence) return {};
    return {Verdict::Kind::wait,
            fmt::format("the cluster that this one was restored from wrote to it at {}. This cluster takes "
                        "it over if there are no further writes until {}",
                        to_second(owner.written),
                        to_second(std::chrono::floor<WallTime::duration>(owner.written + kOwnerSilence)))};
}

}  // namespace pgherd::care
