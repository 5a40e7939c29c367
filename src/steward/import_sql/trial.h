// Runs an import's steps without the rows, on a scratch server that has the cluster's binaries and modules.
// It listens only on a socket in its own directory, and is removed afterwards.
#pragma once

#include <vector>

#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

// Gives the differences that the record's databases would have. `roles` creates the roles that the cluster
// would have then.
Async<std::vector<Difference>> try_import(Transfer transfer, Session& cluster, std::string roles);

}  // namespace pgherd::importing
