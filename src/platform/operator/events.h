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

struct PrimaryNews {
    std::vector<Write> events;  // one for each change of the primary, with what `ctl why` says
    JsonObject announced;       // for the status: the last change that has had its Event
};
PrimaryNews primary_news(const Observed& observed);

std::string api_time(WallTime time);  // in whole seconds, as Kubernetes stores it

}  // namespace pgherd::kube_operator
