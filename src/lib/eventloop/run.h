// The last run of a program's loop.
#pragma once

#include "lib/eventloop/loop.h"

namespace pgherd {

// Runs until loop.stop(), and then destroys the coroutines that are still waiting. The loop's destructor
// would do that only after the objects that they refer to are gone. The loop cannot be run again.
void run_to_the_end(EventLoop& loop);

}  // namespace pgherd
