// Kubernetes' quantities, such as 500m, 1.5Gi or 2G. The API server rewrites them, so they are compared by
// value.
#pragma once

#include <optional>

#include "lib/json/json.h"

namespace pgherd::kube_operator {

// In cores or bytes. Nothing if it is no quantity.
std::optional<double> quantity_of(const Json& value);

}  // namespace pgherd::kube_operator
