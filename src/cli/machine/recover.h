// `pgherd machine recover`: goes on without the machines that took etcd's majority with them.
//
// The survivors start an empty etcd, because a minority's copy may be outdated. The agents refill it from
// what they recall, as after any loss of the store (docs/internals/ha.md).
#pragma once

#include "cli/machine/session.h"

namespace pgherd::machine {

Status recover(Session& session, bool force);

}  // namespace pgherd::machine
