// Planner statistics that take a way of their own, because pg_upgrade would spend seconds on them.
//
// It dumps and restores those of a database in one session, while clients wait. Here they are dumped in the
// rehearsal, and restored in parallel while the standbys start. They go into the real primary, since the
// check of a domain may read tables, and a scratch server must not touch the linked ones.
#pragma once

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// Fills Workspace::statistics(). That directory exists afterwards only if this way is worth its cost.
Async<void> dump_statistics(const Job& job, const RunningServer& server);
// Restores what it can into the new version, and removes the directory. `server` is the one of the dump.
Async<void> restore_statistics(const Job& job, RunningServer server);

}  // namespace pgherd::postgres::upgrade
