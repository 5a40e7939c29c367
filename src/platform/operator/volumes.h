// The members' volumes: their growth, claims that never got one, and a cluster that has lost all of them.
#pragma once

#include <optional>

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

void plan_growth(const Observed& observed, const kubernetes::Shape& shape, Plan& plan);

// The claim was made from the StatefulSet's template, and has never had a volume. So it holds no data.
bool is_blank_claim(const JsonObject& claim);
// A claim cannot be changed, so a blank one of a former template is deleted. The StatefulSet makes it anew.
void plan_claim_corrections(const Observed& observed, const kubernetes::Shape& shape, Plan& plan);

// For a cluster that is to start, and has its records but no claims. It never starts empty, and gets no new
// claims, which would be in the way of restored ones. If the spec asks for a recovery from backups, the
// records are removed, and the next pass finds a new cluster. None for any other cluster.
std::optional<Plan> plan_start_without_volumes(const Observed& observed, const Resource& resource);

// All members have started, and none has data.
std::optional<Finding> empty_volumes(const Observed& observed);

}  // namespace pgherd::kube_operator
