// The role with which monitoring logs in. It may look at statistics, and at nothing else.
#pragma once

#include "cluster/spec/care.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

// Makes the role on the primary, and lets it into the databases. Gives whether all databases of the document
// are there and open to it. A database whose owner holds it locked is left for the next time.
Async<bool> prepare_monitor_role(const Tools& tools, const Care& care);
// An error if this member's server does not have the role. The server logs nothing, as it would of a login.
Async<void> find_monitor_role(const Tools& tools);

}  // namespace pgherd::steward
