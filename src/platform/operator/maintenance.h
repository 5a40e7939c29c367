// What interrupts clients: restarts for changed parameters, and major upgrades. These come one at a time,
// after the rolling update, and only while all members are well.
#pragma once

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// Orders nothing while the plan has anything else pending.
void plan_maintenance(const Observed& observed, const Resource& resource, Plan& plan);

}  // namespace pgherd::kube_operator
