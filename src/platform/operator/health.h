// What is wrong with a cluster: the proofs of `pgherd ctl status`, and what Kubernetes says of its pods.
//
// The operator judges nothing itself. What it cannot hear counts as wrong.
#pragma once

#include <vector>

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

// Why members cannot start: they get no data, or Kubernetes cannot schedule or run their pods.
std::vector<Finding> start_findings(const Observed& observed);
// The cause comes before its consequences.
std::vector<Finding> health_findings(const Observed& observed);
// What is wrong with the gateway's pods. The leader's agent reports the troubles of those that run.
std::vector<Finding> gateway_findings(const Observed& observed);
// Why clients of the primary's Service cannot write.
std::vector<Finding> availability_findings(const Observed& observed);

}  // namespace pgherd::kube_operator
