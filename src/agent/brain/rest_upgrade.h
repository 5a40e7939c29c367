// The REST API of major upgrades.
#pragma once

#include "agent/brain/rest_commands.h"

namespace pgherd::agent {

HttpResponse get_upgrade(const AgentState& state, const HttpRequest& request);
void post_upgrade(WriteCall call);
void delete_upgrade(WriteCall call);
void post_upgrade_piece(WriteCall call);

}  // namespace pgherd::agent
