// The endpoints below /site. They check the input, and call SiteCommands.
#pragma once

#include "agent/brain/rest_commands.h"

namespace pgherd::agent {

HttpResponse get_site(const AgentState& state, const HttpRequest& request);
void post_site(WriteCall call);
void delete_site(WriteCall call);
void post_site_join(WriteCall call);
void post_site_switchover(WriteCall call);
void delete_site_switchover(WriteCall call);
void post_site_failover(WriteCall call);
void post_site_rotate(WriteCall call);
void post_site_exchange(WriteCall call);

}  // namespace pgherd::agent
