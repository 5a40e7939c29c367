// Reads the replication slot of one database, and applies its transactions to the copy.
//
// Many of the source's transactions share one in the copy, which also stores the position. A statement that
// is refused, or finds no row, makes its table stale; the others go on after a new start.
#pragma once

#include <optional>
#include <string>

#include "steward/import_plan/changes.h"
#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

inline constexpr std::string_view kStoredPosition = "(SELECT max(applied) FROM pgherd_import.positions)";

// With `only`, it returns before the first transaction that this snapshot does not see.
Async<void> apply_changes(const Transfer& transfer, Database database, std::string settings,
                          ApplyObserver& observer, std::optional<Snapshot> only = {});

}  // namespace pgherd::importing
