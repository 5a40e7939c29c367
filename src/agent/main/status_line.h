// The member in one line, for `systemctl status`: "db1: replica, streaming", followed by what is wrong.
#pragma once

#include <string>

#include "agent/brain/state.h"

namespace pgherd::app {

std::string status_line(const agent::AgentState& state);

}  // namespace pgherd::app
