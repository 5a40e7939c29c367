#include "steward/core/agent_api.h"

#include "cluster/client/member_client.h"

namespace pgherd::steward {
namespace {

class HttpAgentApi final : public AgentApi {
  public:
    HttpAgentApi(EventLoop& loop, const AgentConfig& agent) : agent_(agent), client_(loop, agent.ctl) {}

    Async<api::Reply> call(api::Request request) override {
        return call_member(agent_.restapi.url(), std::move(request));
    }
    Async<api::Reply> call_member(std::string api_url, api::Request request) override {
        client_.use_credentials(agent_.ctl);
        return client_.call(std::move(api_url), std::move(request));
    }

  private:
    const AgentConfig& agent_;
    MemberClient client_;
};

}  // namespace

Async<std::string> AgentApi::demand(api::Request request) {
    auto reply = co_await call(std::move(request));
    if (!reply) co_return std::unexpected(with_context(std::move(reply).error(), "cannot reach the agent"));
    auto body = api::accepted(std::move(reply));
    if (!body) co_return fail("the agent rejected the request: " + body.error().message);
    co_return body;
}

asio::awaitable<api::StewardReport> AgentApi::steward_of(std::string api_url) {
    auto reply = co_await call_member(std::move(api_url), api::get("steward", std::chrono::seconds(5)));
    co_return api::steward_report_in(std::move(reply)).value_or(api::StewardReport{});
}

std::unique_ptr<AgentApi> make_agent_api(EventLoop& loop, const AgentConfig& agent) {
    return std::make_unique<HttpAgentApi>(loop, agent);
}

}  // namespace pgherd::steward
