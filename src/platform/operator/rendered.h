// The Job of plain manifests: it gives the users their Secrets, and brings a changed spec into the running
// cluster.
//
// Administrators of such a cluster also use `ctl edit-config`. So, as with `kubectl apply`, only what the
// spec has or has had is changed. An annotation of the ConfigMap NAME-settings remembers the latter.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

// As objects_to_read(). `settings`: the ConfigMap NAME-settings.
Result<std::set<std::pair<Kind, std::string>>> rendered_objects_to_read(const std::string& cluster,
                                                                        const JsonObject& settings);

// The Job is done when the plan has neither changes nor anything pending.
Result<Plan> reconcile_rendered(const Observed& observed);

}  // namespace pgherd::kube_operator
