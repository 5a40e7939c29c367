// What an agent's files say, but hardly mean. Patroni loads such files, so they must not keep an agent from
// starting.
#pragma once

#include <string>
#include <vector>

#include "cluster/patroni/agent_config.h"

namespace pgherd {

// Repeated keys and the like, with file and line. `path`: as for load_agent_config().
std::vector<std::string> agent_config_flaws(const std::string& path, const Environment& environment);

// About spaces and further lines in the files that `password_file` names.
std::vector<std::string> password_file_warnings(const AgentConfig& config);

}  // namespace pgherd
