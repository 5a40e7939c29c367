// Finds all that stands in the way of an import, and all that it would not carry over as it is. It changes
// nothing on either side: what it tries there is rolled back, and the schemas go to a scratch server.
#pragma once

#include "steward/core/tools.h"
#include "steward/import_plan/record.h"

namespace pgherd::importing {

inline constexpr const char* kCheckApplication = "pgherd import check";

// Gives the record with which the import would begin; its operation has the findings. An error means that the
// order is wrong, or that the source cannot be read at all. `held`: the databases of an abandoned import,
// whose names this one may take over.
Async<Record> check_import(const steward::Tools& tools, api::ImportSource source, api::ImportOptions options,
                           std::vector<Database> held);

}  // namespace pgherd::importing
