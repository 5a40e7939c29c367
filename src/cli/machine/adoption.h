// `pgherd init --adopt`: the steps of `ctl adopt` within the setup of the first machine.
#pragma once

#include "cli/machine/preflight.h"
#include "cli/machine/setup.h"

namespace pgherd::machine {

// Adds the obstacles, or prints the plan if there are none. It needs none of the setup's files.
Status check_adoption(const Setup& setup, Preflight& preflight);
// Does nothing unless the identity has an unfinished adoption.
Status finish_adoption(Identity identity);

}  // namespace pgherd::machine
