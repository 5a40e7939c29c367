// Looks at the source each second while an import follows it, whatever else the import is doing. It keeps the
// import from harming the source, measures the lag, and fails a cut-over that waits too long for a copy.
#pragma once

#include "steward/import/import.h"

namespace pgherd::importing {

// For a cut-over: nobody expects the pause long after asking.
inline constexpr Duration kTimeToBecomeReady = std::chrono::seconds(60);

// Ends once the cluster's databases are open, or with an error once the import is abandoned.
Async<void> guard_source(Import& import);

}  // namespace pgherd::importing
