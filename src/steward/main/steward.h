// `pgherd steward AGENT.yml` (see README.md).
#pragma once

#include <string>
#include <vector>

namespace pgherd::steward {

// Gives the exit code: 0 ended by a signal, 1 the configuration forbids to run, 2 wrong usage.
int steward_main(const std::vector<std::string>& args);

}  // namespace pgherd::steward
