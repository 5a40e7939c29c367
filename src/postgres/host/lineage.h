// The major upgrades that a data directory has been through.
//
// pg_upgrade gives a cluster a new system identifier, so nothing in PostgreSQL's own files says that it
// continues another one. This record does. It lies in the data directory, and so reaches every standby and
// every backup.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

struct PastUpgrade {
    int from = 0;  // major versions
    int to = 0;
    SystemId former_system_id;
    SystemId system_id;
    WallTime time;  // after the last commit of the former version
};

// The oldest first. Empty if the data was never upgraded.
Result<std::vector<PastUpgrade>> read_lineage(const std::string& data_dir);
Status write_lineage(const Identity& identity, const std::string& data_dir,
                     const std::vector<PastUpgrade>& lineage);

}  // namespace pgherd::postgres
