// Lets PostgreSQL outlive its guard, for the end of an agent in a paused cluster.
//
// The kernel ends a postmaster when its guard dies. Only a process itself can renounce that, so for a moment
// the guard takes the place of a debugger and has the postmaster make that one system call.
#pragma once

#include <sys/types.h>

#include "lib/base/result.h"

namespace pgherd::guard {

// `pid` is a child of this process. After a failure it is as it was. Takes a second at most.
Status let_go(pid_t pid);

}  // namespace pgherd::guard
