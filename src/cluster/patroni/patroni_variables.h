// PATRONI_* variables as a document that is merged over the file.
#pragma once

#include "cluster/patroni/agent_config.h"
#include "lib/json/section.h"

namespace pgherd {

struct EnvironmentDocument {
    JsonObject object;
    Places places;  // key -> variable
};

Result<EnvironmentDocument> read_environment(const Environment& environment);

}  // namespace pgherd
