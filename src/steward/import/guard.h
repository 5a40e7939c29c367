// Looks at the source each second while an import follows it, whatever else the import is doing. It keeps the
// import from harming the source, and measures the lag.
#pragma once

#include "steward/import/import.h"

namespace pgherd::importing {

// Ends once the cluster's databases are open, or with an error once the import is abandoned.
Async<void> guard_source(Import& import);

}  // namespace pgherd::importing
