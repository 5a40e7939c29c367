// Brings in the minor version of PostgreSQL that is installed on the members' machines.
//
// Each step is chosen anew from what the members say (steward/policy/minor_upgrade.h), so a run that was
// interrupted is continued by another one.
#pragma once

#include "cli/ctl/verb.h"

namespace pgherd::ctl {

// `check`: only shows the steps. `force`: asks no question. It returns when all members run what is installed
// and are well again. An obstacle that is there from the beginning is an error, and nothing is changed.
Status upgrade_minor(Context& context, bool check, bool force);

}  // namespace pgherd::ctl
