// What an administrator's step could lose, judged from the records before the step is taken.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"

namespace pgherd::health {

// In a pause no guard stops a primary that has lost the lock. `last_leader` is who held it last, if known.
std::optional<std::string> why_not_resume(const ClusterView& view, const MemberName& last_leader);

// A member that ignores restores could be promoted with the data from before one.
std::optional<std::string> why_not_restore(const ClusterView& view);

// A warning if the next leader would be a damaged member. `candidate` is empty if any standby may take over.
std::optional<std::string> damaged_successor(const ClusterView& view, const MemberName& candidate);

// One sentence or two for each way in which a forced failover can lose commits.
std::vector<std::string> failover_risks(const ClusterView& view, const Member& candidate);

}  // namespace pgherd::health
