#include "steward/core/agent_api.h"

#include <fmt/format.h>

namespace pgherd::steward {

Async<std::string> AgentApi::call(std::string method, std::string endpoint, std::string body,
                                  Duration limit) {
    client_.use_credentials(agent_.ctl);
    auto answer = co_await client_.call(std::move(method), agent_.restapi.url(), std::move(endpoint),
                                        std::move(body), after(limit));
    if (!answer) co_return std::unexpected(with_context(std::move(answer).error(), "cannot ask the agent"));
    if (answer->status / 100 != 2)
        co_return fail(fmt::format("the agent refuses: {}", answer->body.empty()
                                                                ? fmt::format("status {}", answer->status)
                                                                : answer->body));
    co_return std::move(answer->body);
}

Async<std::string> AgentApi::call_member(std::string method, std::string api_url, std::string endpoint,
                                         std::string body, Duration limit) {
    client_.use_credentials(agent_.ctl);
    PGHERD_CO_TRY(auto answer, co_await client_.call(std::move(method), std::move(api_url),
                                                     std::move(endpoint), std::move(body), after(limit)));
    if (answer.status != 200) co_return fail(std::move(answer.body));
    co_return std::move(answer.body);
}

}  // namespace pgherd::steward
