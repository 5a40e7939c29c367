// The pods and volumes that nobody else would replace: those of a member whose node is gone, those of a
// cluster that cannot start, and those that the StatefulSet fails to make.
//
// A rolling update is the primary's business (platform/rollout) as long as the primary's pod is ready, and a
// failover is the agents'.
#pragma once

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

void plan_replacements(const Observed& observed, const Resource& resource, Plan& plan);

}  // namespace pgherd::kube_operator
