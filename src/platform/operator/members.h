// How many members run.
#pragma once

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// Gives the StatefulSet's replicas for now. Members go one at a time, and the leader hands over before its
// turn. A cluster that was stopped starts with all members that it had, since any of them may have the last
// commits.
int plan_replicas(const Observed& observed, const Resource& resource, Plan& plan);

// Sets the keys of the configuration by which the members know who belongs to them.
void count_members(const Observed& observed, int replicas, JsonObject& config);

}  // namespace pgherd::kube_operator
