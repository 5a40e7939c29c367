// Imports databases from another PostgreSQL server, beside the primary. It takes the orders, runs the import
// in the background, and reports on it. docs/adr/0022-import.md has the design.
#pragma once

#include <memory>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

std::unique_ptr<Duty> make_import_duty(const Tools& tools);

}  // namespace pgherd::steward
