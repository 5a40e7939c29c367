// The charm's actions: what people ask a unit to do. Unlike hooks they may wait.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "platform/charm_hooks/hook_tools.h"
#include "platform/charm_hooks/hook_world.h"

namespace pgherd::juju {

// Tells Juju the results, or why it could not be done. Errors are those of Juju's tools.
Status run_action(const std::string& name, HookWorld& world, HookTools& tools);

}  // namespace pgherd::juju
