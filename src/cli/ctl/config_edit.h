// Changes of the dynamic configuration, as text in and documents out.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"
#include "lib/json/json.h"

namespace pgherd::ctl {

// "key.path=value": the value is YAML, null removes the key. Below postgresql.parameters the rest of the path
// is one name, since names of PostgreSQL's settings may hold dots.
Status apply_assignment(JsonObject& document, const std::string& assignment);

}  // namespace pgherd::ctl
