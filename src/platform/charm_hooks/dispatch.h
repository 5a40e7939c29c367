// What Juju runs for every hook and every action.
#pragma once

#include <string>
#include <vector>

namespace pgherd::juju {

// Without arguments: the hook or action that the environment names. `config` prints config.yaml.
int dispatch_main(const std::vector<std::string>& args);

}  // namespace pgherd::juju
