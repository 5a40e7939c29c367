// Orders to the agent that this steward is beside.
#pragma once

#include <string>
#include <string_view>

#include "cluster/client/member_client.h"

namespace pgherd::steward {

class AgentApi {
  public:
    AgentApi(EventLoop& loop, const AgentConfig& agent) : agent_(agent), client_(loop, agent.ctl) {}

    // Calls an endpoint ("restart") and gives the body of the answer. An answer that is no success is an
    // error with the agent's words.
    Async<std::string> call(std::string method, std::string endpoint, std::string body, Duration limit);

    // The same of the member that has published `api_url`.
    Async<std::string> call_member(std::string method, std::string api_url, std::string endpoint,
                                   std::string body, Duration limit);

  private:
    const AgentConfig& agent_;
    MemberClient client_;
};

}  // namespace pgherd::steward
