// Keeps the hashes of passwords out of files that everybody may read.
#pragma once

#include "lib/json/json.h"

namespace pgherd {

// Removes the passwords of users and of the exporters from a dynamic configuration. Gives the patch that puts
// them back, which is empty if there were none.
JsonObject take_hashes(JsonObject& config);

}  // namespace pgherd
