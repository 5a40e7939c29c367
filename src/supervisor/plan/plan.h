// Combines layers to a plan, and checks both.
#pragma once

#include <string_view>
#include <vector>

#include "supervisor/plan/layer.h"

namespace pgherd::supervise {

// Puts the layers over each other; the last one is on top. The only error is a wrong `override`.
Result<Layer> combine(const std::vector<const Layer*>& layers);

// Finds mistakes that one layer alone shows: names, and values that no plan can have.
Status validate_layer(const Layer& layer);
// Finds mistakes that only the whole plan shows: missing commands, unknown services, loops of after and
// before.
Status validate_plan(const Plan& plan);

// "enabled" services, in order of name.
std::vector<std::string> default_services(const Plan& plan);

}  // namespace pgherd::supervise
