// Whom a standby follows by the configuration files that somebody has left: Patroni, pg_basebackup or an
// earlier agent. They must be read before pgherd writes its own.
#pragma once

#include "cluster/model/agent_config.h"
#include "cluster/ports/postgres.h"

namespace pgherd::app {

// Nobody, if the data is not a standby's.
Upstream found_upstream(const PostgresConfig& config);

}  // namespace pgherd::app
