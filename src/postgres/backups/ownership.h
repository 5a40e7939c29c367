// Whether a cluster may write to a repository. A repository belongs to one history.
//
// pgBackRest compares only system identifiers, and a copy of a cluster has that of its original. If both
// wrote, each would overwrite the other's histories and expire its backups. A copy that was made from backups
// differs by its founding (line.h). A copy of the files differs by its home, the place of its store. Such a
// cluster takes a repository over only if the owner has given no sign of life since the copy began.
#pragma once

#include <cstdint>
#include <string>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// For how long an owner must have been silent, if nobody can tell whether it is gone.
inline constexpr Duration kOwnerSilence = std::chrono::minutes(2);

struct Claimant {
    std::uint64_t system_id = 0;
    int major = 0;
    Timeline timeline;
    std::string history;  // of that timeline
    std::string home;
    WallTime running_since;
};

// What can be seen from here of the home that the seal names.
enum class OwnersHome { unknown, there, gone };

struct Verdict {
    enum class Kind { own, wait, foreign };
    Kind kind = Kind::own;
    std::string why;  // it is not the cluster's own, and what people can do
};
Verdict judge_ownership(const Repository& repository, const Claimant& cluster, OwnersHome home, WallTime now);

}  // namespace pgherd::care
