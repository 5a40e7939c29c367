// From the facts of a hook to what it does. The same for every event.
//
// Nothing is remembered but what Juju, the container and the cluster hold, so a hook that is lost, doubled,
// late or killed half-way makes no difference.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

Changes reconcile(const Facts& facts);

}  // namespace pgherd::charm
