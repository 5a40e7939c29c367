// Whether the volumes of a member allow an upgrade: hard links, free space and free inodes. For with_files()
// of job.h.
#pragma once

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// `with_trial`: the rehearsal's two copies of the schema are still to be made.
Status check_volumes(const Job& job, const RunningServer& server, bool with_trial);

}  // namespace pgherd::postgres::upgrade
