// Whether a member is at full strength, so that a rollout may take another one away.
#pragma once

#include "cluster/patroni/member_seen.h"

namespace pgherd::rollout {

// A leader is well when its PostgreSQL runs, also in a standby cluster whose source is away. Any other member
// has to stream without much lag.
bool is_well(const MemberSeen& member);

}  // namespace pgherd::rollout
