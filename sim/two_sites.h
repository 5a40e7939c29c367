// A run with two sites of real agents, each with a store of its own.
//
// The second site copies the first. Then an operator changes the primary site a few times: by a switchover
// with faults at its steps, or by a failover after the primary site has lost its power or its link. After
// each change the sites must come to rest by themselves.
#pragma once

#include "sim/run.h"

namespace pgherd::sim {

RunResult run_two_sites(const RunOptions& options);

}  // namespace pgherd::sim
