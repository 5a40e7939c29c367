// The REST API of the agent that this steward is beside, and of the other members.
#pragma once

#include <memory>
#include <string>

#include "cluster/api/request.h"
#include "cluster/model/agent_config.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"

namespace pgherd::steward {

// A port. Any HTTP status is a reply.
class AgentApi {
  public:
    virtual ~AgentApi() = default;
    virtual Async<api::Reply> call(api::Request request) = 0;
    // The same of the member that has published `api_url`.
    virtual Async<api::Reply> call_member(std::string api_url, api::Request request) = 0;

    // Gives the body of a success. Anything else is an error with the agent's words.
    Async<std::string> demand(api::Request request);
    // The report has no duties if the member does not answer.
    asio::awaitable<api::StewardReport> steward_of(std::string api_url);
};

// `agent` outlives it, and may be replaced by a newer configuration.
std::unique_ptr<AgentApi> make_agent_api(EventLoop& loop, const AgentConfig& agent);

}  // namespace pgherd::steward
