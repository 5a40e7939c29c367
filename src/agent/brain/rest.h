// The REST API, with Patroni's endpoints. Reads are answered from the agent's state. Writes go to Commands
// once the caller's rights and the input have been checked.
#pragma once

#include "agent/brain/commands.h"
#include "agent/brain/state.h"
#include "lib/ports/http.h"

namespace pgherd::agent {

class RestApi {
  public:
    // They all outlive the RestApi.
    RestApi(const AgentState& state, Commands& commands, UpgradeCommands& upgrades, SiteCommands& sites)
        : state_(state), commands_(commands), upgrades_(upgrades), sites_(sites) {}
    void handle(HttpRequest request, std::move_only_function<void(HttpResponse)> reply);

  private:
    const AgentState& state_;
    Commands& commands_;
    UpgradeCommands& upgrades_;
    SiteCommands& sites_;
};

}  // namespace pgherd::agent
