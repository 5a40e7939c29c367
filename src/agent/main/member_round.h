// Asks the other members for something on behalf of callers of this agent's REST API.
//
// The members get two seconds. One round serves everybody who asks meanwhile or shortly after, so that many
// callers cost the agents no more than one.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "agent/brain/state.h"
#include "cluster/client/member_client.h"
#include "lib/base/scope.h"
#include "lib/ports/http.h"

namespace pgherd::app {

class MemberRound {
  public:
    static constexpr std::size_t kMostWaiting = 32;  // callers, not counting pgherd's own programs

    using Reply = std::move_only_function<void(HttpResponse)>;
    // For each member, its replies in the order of the paths.
    using Replies = std::map<MemberName, std::vector<Result<api::Reply>>>;
    struct Handlers {
        std::function<void(const agent::AgentState&, Replies)> completed;
        std::function<HttpResponse(const HttpRequest&)> respond;  // from the latest round
    };

    MemberRound(EventLoop& loop, const CtlConfig& config, std::vector<std::string> paths, Handlers handlers)
        : loop_(loop), client_(loop, config), paths_(std::move(paths)), handlers_(std::move(handlers)) {}
    void use_credentials(const CtlConfig& config) { client_.use_credentials(config); }

    // `state` outlives the round.
    void answer(const agent::AgentState& state, HttpRequest request, Reply reply);

  private:
    void ask(const agent::AgentState& state);
    void count_down(const agent::AgentState& state);

    EventLoop& loop_;
    MemberClient client_;
    std::vector<std::string> paths_;
    Handlers handlers_;
    std::vector<std::pair<HttpRequest, Reply>> waiting_;
    Replies replies_;
    std::size_t unanswered_ = 0;
    Instant fresh_until_;
    Scope scope_;
};

}  // namespace pgherd::app
