// The files in a data directory that are not PostgreSQL's: configuration, certificates, logs, pgherd's notes.
// Each member has its own, and pg_upgrade leaves them behind. For with_files() of job.h.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres::upgrade {

// Removes what initdb and pg_upgrade have written for a server of their own.
void remove_scratch_files(const std::string& upgraded);
// Links them into `upgraded`, unless it has the name already. Configuration files are converted for `major`.
Status carry_own_files(const Identity& identity, const std::string& former, const std::string& upgraded,
                       int major);

}  // namespace pgherd::postgres::upgrade
