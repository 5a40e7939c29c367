#include "agent/main/member_round.h"

#include "agent/brain/rest_auth.h"

namespace pgherd::app {
namespace {

constexpr Duration kPatience = std::chrono::seconds(2);
constexpr Duration kFresh = std::chrono::seconds(1);

}  // namespace

void MemberRound::answer(const agent::AgentState& state, HttpRequest request, Reply reply) {
    if (loop_.clock().now() < fresh_until_ && waiting_.empty()) return reply(handlers_.respond(request));
    if (waiting_.size() >= kMostWaiting && !agent::is_own_program(state, request))
        return reply(
            {503, "too many requests are waiting for this response\n", "text/plain", {{"Retry-After", "2"}}});
    waiting_.emplace_back(std::move(request), std::move(reply));
    if (waiting_.size() == 1) ask(state);
}

void MemberRound::ask(const agent::AgentState& state) {
    unanswered_ = 1;  // so that a round without other members ends, too
    const Instant deadline = loop_.clock().now() + kPatience;
    if (const auto& view = state.seen.cluster)
        for (const auto& [name, member] : view->members) {
            if (name == state.config.name || member.api_url.empty()) continue;
            replies_[name].resize(paths_.size());
            for (std::size_t path = 0; path < paths_.size(); ++path) {
                ++unanswered_;
                client_.call("GET", member.api_url, paths_[path], {}, deadline,
                             scope_.bind([this, &state, name, path](Result<HttpClientResponse> response) {
                                 replies_[name][path] = reply_of(std::move(response));
                                 count_down(state);
                             }));
            }
        }
    loop_.clock().post(scope_.bind([this, &state] { count_down(state); }));
}

void MemberRound::count_down(const agent::AgentState& state) {
    if (--unanswered_ > 0) return;
    handlers_.completed(state, std::exchange(replies_, {}));
    fresh_until_ = loop_.clock().now() + kFresh;
    for (auto& [request, reply] : std::exchange(waiting_, {})) reply(handlers_.respond(request));
}

}  // namespace pgherd::app
