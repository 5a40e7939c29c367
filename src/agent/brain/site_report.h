// What this member tells the other site.
#pragma once

#include <string>
#include <vector>

#include "agent/brain/state.h"
#include "cluster/spec/care.h"

namespace pgherd::agent {

// The leader speaks for its site, and before there is one, the member that makes the first copy.
bool speaks_for_site(const AgentState& state);

// Without the lag. `lasting`: see SiteHost::lasting_addresses().
SiteReport describe_site(const AgentState& state, const SiteState& site, const SiteWish& wish,
                         const std::vector<std::string>& lasting);

// "http://HOST:PORT/patroni", as members publish their addresses.
std::string site_api_url(const Endpoint& endpoint);

}  // namespace pgherd::agent
