// Whether the build of the new version has what this member uses: libraries, authentication methods and LZ4.
// pg_upgrade checks none of these. They are tried in single-user mode, on the rehearsal's empty instance.
#pragma once

#include <vector>

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// A library that an unprivileged owner has named is only reported, so that no owner can block an upgrade.
Async<void> try_preloads(const Job& job, std::vector<Survey::Preload> preloads);
// All checks. If the new build lacks LZ4 and the old one has it, this reads every table.
Async<void> try_new_build(const Job& job, const RunningServer& server);

}  // namespace pgherd::postgres::upgrade
