// Which of the source's databases an import takes, and under which names.
#pragma once

#include <string>
#include <vector>

#include "steward/import_plan/record.h"

namespace pgherd::importing {

// `wanted` has NAME or NAME=NEW_NAME. If it is empty, the choice is all of `existing` but the source's own
// maintenance databases. `postgres` counts among these unless `postgres_has_data`.
Result<std::vector<Database>> choose_databases(const std::vector<std::string>& wanted,
                                               const std::vector<std::string>& existing,
                                               bool postgres_has_data);

// One that a managed service keeps for itself.
bool is_service_database(const std::string& name);

}  // namespace pgherd::importing
