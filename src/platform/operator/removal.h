// The end of a PostgresCluster.
//
// Kubernetes deletes the objects that it owns. Volumes, Secrets and the agents' records have no owner, so
// they stay, and a new resource of the same name goes on with them. Only `deletionPolicy: Delete` needs the
// operator, and therefore a finalizer.
#pragma once

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

void plan_finalizer(const Observed& observed, bool wanted, Plan& plan);
// For a resource that is being deleted. It needs all ConfigMaps and Secrets that have the cluster's labels.
Plan plan_removal(const Observed& observed);

}  // namespace pgherd::kube_operator
