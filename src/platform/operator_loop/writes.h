// The writes of a plan as calls to the Kubernetes API.
#pragma once

#include <string>

#include "cluster/kube_api/api.h"
#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

kube::Request request_for(const Write& write, const std::string& name_space);

// Whether the write has served its purpose although the API server has refused it.
bool is_harmless(const Write& write, const Error& refusal);

}  // namespace pgherd::kube_operator
