// The members' volumes: their growth, and a cluster that has lost all of them.
#pragma once

#include <optional>

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

void plan_growth(const Observed& observed, const kubernetes::Shape& shape, Plan& plan);

// For a cluster that is to start, and has its records but no claims. It never starts empty, and gets no new
// claims, which would be in the way of restored ones. If the spec asks for a recovery from backups, the
// records are removed, and the next pass finds a new cluster. None for any other cluster.
std::optional<Plan> plan_start_without_volumes(const Observed& observed, const Resource& resource);

// All members have started, and none has data.
std::optional<Finding> empty_volumes(const Observed& observed);

}  // namespace pgherd::kube_operator
