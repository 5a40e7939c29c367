// A layer from its YAML, strictly: a section or a field that is not known is an error, because a misspelt
// `on-failure` would be found only at the next failure. An error tells every mistake with its line.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "supervisor/plan/layer.h"

namespace pgherd::supervise {

// Also runs validate_layer.
Result<Layer> parse_layer(int order, std::string_view label, std::string_view yaml);

// Plans and layers as Pebble writes them.
std::string plan_yaml(const Plan& plan);     // "{}\n" when nothing is in it
std::string layer_yaml(const Layer& layer);  // the same with summary and description; parse_layer reads it

// What parse_layer() accepts in this text, although it is hardly read as its writer meant it.
std::vector<std::string> layer_flaws(std::string_view yaml);

}  // namespace pgherd::supervise
