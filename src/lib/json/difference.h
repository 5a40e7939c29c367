// How documents differ, as a merge patch, and for people who are asked whether they want a change.
#pragma once

#include <string>

#include "lib/json/json.h"

namespace pgherd {

// The same value with the keys of all its objects in alphabetical order.
Json sorted_keys(const Json& value);

// The merge patch that makes `after` of `before`.
JsonObject merge_difference(const JsonObject& before, const JsonObject& after);

// The lines that differ, with "-" and "+" in front and two lines around each.
std::string difference_of_lines(const std::string& before, const std::string& after);
// The same for two documents, as YAML. Empty when they are equal but for the order of keys.
std::string difference(const Json& before, const Json& after);

}  // namespace pgherd
