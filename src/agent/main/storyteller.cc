#include "agent/main/storyteller.h"

#include <algorithm>

#include <boost/json/array.hpp>

#include "agent/brain/rest_auth.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::app {

using namespace std::chrono_literals;

namespace {

constexpr Duration kPatience = 2s;
constexpr Duration kFresh = 1s;
constexpr std::int64_t kUsual = 10;  // changes, if the request does not say

}  // namespace

void Storyteller::answer(const agent::AgentState& state, HttpRequest request, Reply reply) {
    if (const auto since = request.parameter("since"); since && !parse_iso(*since))
        return reply({400, "since: expected a time such as 2026-01-31T04:00:00+01:00\n", "text/plain", {}});
    const bool fresh = told_ != Instant{} && loop_.clock().now() - told_ < kFresh;
    if (fresh && waiting_.empty()) return reply(told(request));
    if (waiting_.size() >= kMostWaiting && !agent::is_own_program(state, request))
        return reply({503, "too many callers wait for this answer\n", "text/plain", {{"Retry-After", "2"}}});
    waiting_.emplace_back(std::move(request), std::move(reply));
    if (waiting_.size() == 1) ask(state);
}

void Storyteller::ask(const agent::AgentState& state) {
    notes_ = journal_.since();
    silent_.clear();
    unanswered_ = 1;  // ourselves
    const Instant deadline = loop_.clock().now() + kPatience;
    if (const auto& view = state.seen.cluster)
        for (const auto& [name, member] : view->members) {
            if (name == state.config.name || member.api_url.empty()) continue;
            ++unanswered_;
            client_.call("GET", member.api_url, "decisions", {}, deadline,
                         scope_.bind([this, who = name.text()](const Result<HttpClientResponse>& answer) {
                             heard(who, answer);
                         }));
        }
    loop_.clock().post(scope_.bind([this] {
        if (--unanswered_ == 0) tell();
    }));
}

void Storyteller::heard(const std::string& member, const Result<HttpClientResponse>& answer) {
    if (answer && answer->status == 200)
        notes_ += answer->body;
    else
        silent_.push_back(member);
    if (--unanswered_ == 0) tell();
}

void Storyteller::tell() {
    story_ = story::tell(story::read_notes(std::exchange(notes_, {})));
    told_ = loop_.clock().now();
    for (auto& [request, reply] : std::exchange(waiting_, {})) reply(told(request));
}

HttpResponse Storyteller::told(const HttpRequest& request) const {
    const auto since = request.parameter("since");
    const WallTime from = since ? *parse_iso(*since) : WallTime::min();
    const std::int64_t usual = since ? std::ssize(story_) : kUsual;
    const std::int64_t last = parse_int(request.parameter("last").value_or("")).value_or(usual);
    const bool notes = request.parameter("notes").has_value();
    boost::json::array changes, silent;
    for (std::int64_t i = std::max<std::int64_t>(0, std::ssize(story_) - last); i < std::ssize(story_); ++i) {
        const story::Change& change = story_[std::size_t(i)];
        if (change.at < from) continue;
        JsonObject body = story::to_json(change);
        if (!notes) body.erase("notes");
        changes.push_back(std::move(body));
    }
    for (const std::string& member : silent_) silent.emplace_back(member);
    return {200,
            to_text(JsonObject{{"changes", std::move(changes)}, {"not_asked", std::move(silent)}}),
            "application/json",
            {}};
}

}  // namespace pgherd::app
