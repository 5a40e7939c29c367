// Why the leader is not sure that a member's agent is at the address which that member has published.
#pragma once

#include <map>

#include "lib/base/strong.h"

namespace pgherd {

enum class Reach {
    unknown,      // the first question is under way
    silent,       // it has not answered for less than ttl, so it may just have died
    unreachable,  // it has not answered since it joined, or for ttl
    moved,  // it has never answered in ttl, although an earlier agent of that member has at that address
};

// Has no entry for a member that answers, nor for one that cannot be checked: Patroni, or an earlier release.
using Reaches = std::map<MemberName, Reach>;

}  // namespace pgherd
