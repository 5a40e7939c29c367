// Whether a cluster would survive the loss of a machine, by accident or on purpose.
#pragma once

#include <string>

#include "cluster/api/steward_report.h"
#include "cluster/model/cluster.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

// The check `machines` of `ctl status`. It fails if something is broken, and warns if there are too few
// machines.
api::DutyReport assess(const Roster& roster, const States& states, WallTime now);

// Whether the clocks of a majority of the joined machines are within a minute of `now`.
bool clock_is_confirmed(const Roster& roster, const States& states, WallTime now);

// Refuses a removal that could lose commits, or stop the cluster.
Status check_removal(const Roster& roster, const States& states, const ClusterView& cluster,
                     const Entry& leaving);

}  // namespace pgherd::machine
