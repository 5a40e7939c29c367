// Carries large planner statistics to the new version outside of pg_upgrade.
//
// pg_upgrade dumps and restores the statistics of a database in one session, while clients wait. Here they
// are dumped in the rehearsal, and restored in parallel while the standbys start. They are restored into the
// real primary: the check of a domain may read tables, and a scratch server must not touch the linked tables.
#pragma once

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// Fills Workspace::statistics(). Small statistics are left to pg_upgrade, and the directory is then removed.
Async<void> dump_statistics(const Job& job, const RunningServer& server);
// Restores what it can into the new version, and removes the directory. `server` is as it was for the dump.
Async<void> restore_statistics(const Job& job, RunningServer server);

}  // namespace pgherd::postgres::upgrade
