// What has to happen when members leave a local cluster for good: pure functions of what the store says.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "lib/base/result.h"
#include "lib/ports/store.h"
#include "platform/local/view.h"

namespace pgherd::local {

using Leaving = std::vector<std::string>;  // the names of the members that are removed

struct Handover {
    std::string missing;  // empty: a member that stays is the primary, and all others that stay stream
    std::optional<FailoverRequest> request;  // the switchover to ask for now
    std::vector<std::string> to_stop;        // leaving standbys, so that one that stays becomes synchronous
};
// For a cluster that runs with all of its members.
Handover next_handover(const ClusterView& cluster, std::vector<MemberView> members, const Leaving& leaving);

// The writes after which no record of a stopped cluster names these members. Each of them is safe alone. It
// is an error if one of these members has led last, because the others may then lack commits.
Result<std::vector<Swap>> forgetting(const ClusterView& cluster, const Leaving& leaving);

}  // namespace pgherd::local
