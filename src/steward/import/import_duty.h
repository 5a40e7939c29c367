// Imports databases from another PostgreSQL server, beside the primary. It takes the orders, runs the import
// in the background, and reports on it. docs/adr/0022-import.md has the design.
#pragma once

#include <memory>

#include "steward/core/duty.h"
#include "steward/import/import.h"

namespace pgherd::importing {

std::unique_ptr<steward::Duty> make_import_duty(const Surroundings& around,
                                                std::unique_ptr<Workplace> workplace);

}  // namespace pgherd::importing
