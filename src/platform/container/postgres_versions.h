// Which of the image's versions of PostgreSQL a member runs.
//
// An image has several, so that a cluster can be upgraded in it. The agent takes the programs of its data's
// version by itself. Only a member without data goes by the version that the cluster spec asks for.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "lib/base/result.h"

namespace pgherd::container {

inline constexpr const char* kPostgresRoot = "/usr/lib/postgresql";

// The directory of programs that has to come first on the PATH; empty if the PATH is right as it is. An error
// says which version the image lacks. `root` has a directory for each version.
Result<std::string> programs_for_new_cluster(const AgentConfig& config, const std::string& root);

}  // namespace pgherd::container
