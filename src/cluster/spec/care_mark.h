// A short name for the section `pgherd` of a configuration, by which a steward tells which one it has worked
// with.
#pragma once

#include <string>

#include "lib/json/json.h"

namespace pgherd {

// Anybody may read it, so the hashes of passwords do not count. `config`: the whole record.
std::string care_mark(const JsonObject& config);

}  // namespace pgherd
