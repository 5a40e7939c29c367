// Stops all writes to the source's databases, also those of superusers, by refusing new sessions and ending
// the others. The import's own sessions, whose names begin with `application`, and the source's other
// subscribers stay.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "steward/import/ports.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

// `home` is in a database that is not imported. It tries the closing, and rolls that back.
Async<std::unique_ptr<Fence>> make_fence(Session home, Record record, std::string application);
// Sessions that the importing role may not end, and prepared transactions that seem forgotten.
Async<std::vector<api::ImportFinding>> find_fence_obstacles(Session& source, Record record,
                                                            std::string application);

}  // namespace pgherd::importing
