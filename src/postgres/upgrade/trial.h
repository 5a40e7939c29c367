// The primary's rehearsal of pg_upgrade.
//
// The schema is dumped from the running server, and restored into a scratch instance of the old version. That
// instance is then upgraded by convert(), with the settings and the jobs of the real run. Its tables are
// empty, which makes no difference to pg_upgrade --link, so the time that it takes predicts the pause. The
// copy has no tablespaces, subscriptions or slots, because it must not reach anything outside the workspace.
#pragma once

#include <string>

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// Needs the empty instance of the new version, and leaves it unchanged.
Async<Trial> try_conversion(const Job& job, const RunningServer& server, std::string sockets);

}  // namespace pgherd::postgres::upgrade
