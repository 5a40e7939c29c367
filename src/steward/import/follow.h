// The phase `following`: brings all copies up to date, round by round, until they can be opened.
#pragma once

#include "steward/import/import.h"

namespace pgherd::importing {

// Returns when the phase has changed, or with the first error.
Async<void> follow_source(Import& import);

}  // namespace pgherd::importing
