// How many members run, and the pods and volumes that nobody else would replace.
//
// A rolling update is the primary's business (platform/rollout), and a failover the agents'.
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

// Replaces a member whose volume is lost, and outdated pods of a cluster that cannot start.
void plan_replacements(const Observed& observed, const Resource& resource, Plan& plan);

// Asks the leader to hand over to the first standby that can take over. False if there is none.
bool plan_switchover(const Observed& observed, Plan& plan);

}  // namespace pgherd::kube_operator
