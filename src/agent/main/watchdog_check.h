// Why a configured watchdog would not protect this member as a primary. The guard reports what has failed
// when it has used the device. A standby must not open it, and can only inspect it.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "postgres/guard/protocol.h"

namespace pgherd::app {

// Empty if nothing is known to be wrong with the watchdog. `remaining`: how long a renewed
// lease lets a primary run.
std::string watchdog_trouble(const WatchdogConfig& config, const guard::WatchdogStatus& status,
                             Duration remaining);

}  // namespace pgherd::app
