// The phase `following`: copies each database, analyzes it, compares it, and keeps it ready for the cut-over.
// A copy that can no longer become equal to the source, as after DDL, is made again.
#pragma once

#include "steward/import/import.h"

namespace pgherd::importing {

// Returns when the phase has changed, or with the first error. `ordered` wakes it for a cut-over.
Async<void> follow_source(Import& import, Notifier& ordered);

}  // namespace pgherd::importing
