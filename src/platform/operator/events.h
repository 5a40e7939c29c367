// Kubernetes Events about a PostgresCluster.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

// `type`: "Normal" or "Warning". `occasion` gives the Event its name, so a repeated pass makes no second one.
Write event(const Observed& observed, std::string_view type, std::string_view reason,
            std::string_view occasion, const std::string& message);

// One for each change of the primary that the resource's status does not have yet, with what `ctl why` says.
std::vector<Write> primary_events(const Observed& observed);

std::string api_time(WallTime time);  // in whole seconds, as Kubernetes stores it

}  // namespace pgherd::kube_operator
