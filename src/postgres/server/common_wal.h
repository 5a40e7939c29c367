// The WAL files that a rewind does not copy, because this instance has them already.
//
// pg_rewind removes what the source does not show, and the standby needs these files to replay from the last
// common checkpoint. So they have a second name meanwhile, in a directory on the same file system.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"
#include "postgres/server/identity.h"

namespace pgherd::postgres {

Status keep_wal(const Identity& identity, const std::string& data_dir, const std::vector<std::string>& names);
Status put_kept_wal_back(const Identity& identity, const std::string& data_dir);
// Removes the second names, also those that an interrupted rewind has left.
Status drop_kept_wal(const std::string& data_dir);

}  // namespace pgherd::postgres
