// A run in which an operator changes two sites a few times, with faults at each step: switchovers, failovers
// on one site or on both, pauses, restores, and the removal of the link. After each change the sites must
// come to rest by themselves.
#pragma once

#include "sim/run.h"

namespace pgherd::sim {

RunResult run_two_sites(const RunOptions& options);

}  // namespace pgherd::sim
