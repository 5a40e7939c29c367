// The port DatabaseCopy on the real servers.
#pragma once

#include <memory>

#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

// `transfer` outlives it.
std::unique_ptr<DatabaseCopy> make_database_copy(const Transfer& transfer, Database database);

}  // namespace pgherd::importing
