// What follows from the table in resource_keys.cc.
#pragma once

#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// Sets the fields of the keys that `spec` has. It has passed its schema.
void read_resource_keys(const JsonObject& spec, Resource& resource);

// Adds the keys to the structural schema of `spec`.
void add_resource_keys(JsonObject& schema);

// The values in `spec` whose change replaces the pods, each under the last part of its key.
JsonObject values_that_replace_pods(const JsonObject& spec);

}  // namespace pgherd::kube_operator
