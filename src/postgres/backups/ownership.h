// Whether a cluster may write to a repository. A repository belongs to one history.
//
// pgBackRest compares only system identifiers, and a copy of a cluster has that of its original. If both
// wrote, each would overwrite the other's histories and expire its backups. A copy that was made from backups
// differs by its founding (line.h). A copy of the files differs by its home, the place of its store. Such a
// cluster takes a repository over only if the owner has given no sign of life since the copy began. A
// copy from backups also needs an administrator's consent if its original, at another home, may still exist.
//
// Two sites are one cluster with two homes. The one with the later term writes.
//
// A major upgrade begins a new history, with a new system identifier and without the founding. The upgraded
// cluster goes on in a repository only if that was its own before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// For how long an owner must have been silent, if nobody can tell whether it is gone.
inline constexpr Duration kOwnerSilence = std::chrono::minutes(2);

// What a cluster was before a major upgrade.
struct Predecessor {
    std::uint64_t system_id = 0;
    int major = 0;
    WallTime ended;
    std::optional<Founding> as_owner;  // if this member has seen that the repositories were its own
};

struct Claimant {
    std::uint64_t system_id = 0;
    int major = 0;
    Timeline timeline;
    std::string history;  // of that timeline
    std::string home;
    WallTime running_since;
    std::vector<Predecessor> predecessors;
    std::optional<std::string> claims;  // the name of a repository that an administrator wants it to take
    std::string link = {};              // see Seal
    std::int64_t term = 0;
};

// What can be seen from here of the home that the seal names.
enum class OwnersHome { unknown, there, gone };

struct Verdict {
    // `outdated`: its own, but it still takes the WAL of a predecessor. `unproven`: the same, but nothing
    // shows that it was the predecessor's. `unclaimed`: it may be taken over, but only by an administrator.
    enum class Kind { own, outdated, wait, unclaimed, unproven, foreign };
    Kind kind = Kind::own;
    std::string why;  // it is not the cluster's own, and what people can do
};
Verdict judge_ownership(const Repository& repository, const Claimant& cluster, OwnersHome home, WallTime now);

}  // namespace pgherd::care
