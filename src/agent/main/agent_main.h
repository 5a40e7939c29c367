// The two processes of an agent.
#pragma once

#include <string>
#include <vector>

#include "lib/ports/log.h"

namespace pgherd::app {

// Warns of what the configuration at `path` says in vain.
void log_remarks(const std::string& path, Log& log);

// `pgherd agent CONFIG.yml`: the guard, which starts the brain below.
int agent_main(const std::vector<std::string>& args);
// The brain: what the guard runs. `args`: the member's name, which is there for readers of `ps`, and the
// configuration. The line to the guard is an inherited descriptor.
int brain_main(const std::vector<std::string>& args);

}  // namespace pgherd::app
