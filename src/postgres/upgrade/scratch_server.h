// The instances and servers that only an upgrade uses. A server runs in binary upgrade mode with the settings
// that pg_upgrade's own servers get, so no client can reach it.
#pragma once

#include <string>

#include "postgres/upgrade/job.h"
#include "postgres/upgrade/obstacles.h"

namespace pgherd::postgres::upgrade {

// Runs the initdb of `binaries` with the options of the surveyed server.
Async<void> make_instance(const Job& job, const Binaries& binaries, std::string directory,
                          const Survey& like);

// The old version on the job's data directory. `options` are appended to its command line.
Async<void> start_former_server(const Job& job, std::string options);
Async<void> stop_former_server(const Job& job);

// Starts the old version for a survey, and shuts it down cleanly.
Async<Survey> survey_stopped_server(const Job& job, std::string sockets);

// A max_wal_size that keeps a scratch server from filling the data volume.
std::string scratch_wal_size(const Survey& server);

}  // namespace pgherd::postgres::upgrade
