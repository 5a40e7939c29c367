// Starts the unit of a machine that is set up, and follows it until it serves its cluster.
#pragma once

#include "cli/machine/session.h"

namespace pgherd::machine {

Status start_machine(Session& session, Duration timeout);
// Gives the checks of `ctl status` a moment to pass, and prints them if they do not.
void await_checks(Session& session);

}  // namespace pgherd::machine
