// The CPU priority of PostgreSQL relative to the agent.
//
// The agent must send heartbeats and renew its lease however many backends are busy. It has no privilege to
// raise its own priority, so it lowers that of PostgreSQL and its tools. That is done only where this
// variable is set, because elsewhere they would also yield to every other program on the machine.
#pragma once

#include "lib/base/result.h"

namespace pgherd {

inline constexpr const char* kNiceVariable = "PGHERD_NICE_INCREMENT";

// Returns the amount to add to the nice value of PostgreSQL and its tools, or 0 if the variable is empty. The
// agent does not start with an invalid value.
Result<int> nice_increment();

}  // namespace pgherd
