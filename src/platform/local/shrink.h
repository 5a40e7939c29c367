// Takes members out of a local cluster, before `up` starts the others.
//
// The cluster first runs once more with all members, so that the usual election finds the one with all
// commits. If that one leaves, it switches over. When those that stay are healthy, all stop. Only then are
// the others taken out of the store, and their directories moved to DIR/removed. Nothing is deleted, and
// after an interruption the next `up` does it again.
#pragma once

#include "platform/local/display.h"
#include "platform/local/plan.h"

namespace pgherd::local {

// Does nothing unless members leave. This process is the plan's user afterwards, and the plan tells where the
// data of those members is.
Status shrink(Plan& plan, Duration timeout, Display& display);

}  // namespace pgherd::local
