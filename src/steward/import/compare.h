// Compares the rows of a followed database with those of the source, while the source takes writes.
#pragma once

#include <string>
#include <vector>

#include "steward/import/import.h"

namespace pgherd::importing {

// Gives the tables that differ. Those that are copied during the pause are left out.
Async<std::vector<std::string>> compare_database(Import& import, Link& link);

}  // namespace pgherd::importing
