// Why a configured watchdog would not protect this member as a primary. The guard reports what has failed
// when it has used the device. A standby must not open it, and can only inspect it.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "postgres/guard/protocol.h"

namespace pgherd::app {

struct WatchdogFinding {
    std::string text;          // empty if nothing is known to be wrong
    bool cannot_lead = false;  // the guard requires a device that it would fail to use
};

// `remaining`: how long a renewed lease lets a primary run.
WatchdogFinding check_watchdog(const WatchdogConfig& config, const guard::WatchdogStatus& status,
                               Duration remaining);

}  // namespace pgherd::app
