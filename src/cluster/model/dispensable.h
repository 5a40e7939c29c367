// Whether a cluster can do without one of its members, for commands that take a member's data out of use.
#pragma once

#include "cluster/model/cluster.h"
#include "lib/base/result.h"

namespace pgherd {

// Whether it runs as a standby leader, or as a primary whose promotion has finished.
bool serves_as_leader(const Member& member);

// Refuses unless another member serves as the leader, because this one may otherwise have the only copy of
// some commits. Also refuses during a pause or a major upgrade.
Status check_dispensable(const ClusterView& view, const MemberName& name);

}  // namespace pgherd
