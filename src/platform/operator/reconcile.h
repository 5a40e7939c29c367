// From what is observed of a PostgresCluster to the changes that bring it closer to its spec.
//
// It is the same for every event and remembers nothing, so a pass that was cut short is completed by the next
// one.
//
// One wrong or missing thing holds up only what depends on it. The members' pods and their configuration
// depend on each other, so a mistake in the spec changes neither. Services, the size of volumes and the
// gateway's Secret are kept up even then.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

// The objects that reconcile() must know by name. It also needs the cluster's pods and claims.
std::set<std::pair<Kind, std::string>> objects_to_read(const JsonObject& resource);

Plan reconcile(const Observed& observed);

}  // namespace pgherd::kube_operator
