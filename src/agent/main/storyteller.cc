#include "agent/main/storyteller.h"

#include <algorithm>

#include <boost/json/array.hpp>

#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::app {
namespace {

constexpr std::int64_t kUsual = 10;  // changes, if the request does not say

}  // namespace

Storyteller::Storyteller(EventLoop& loop, const CtlConfig& config, const agent::Journal& journal)
    : journal_(journal),
      round_(loop, config, {"decisions"},
             {.completed = [this](const agent::AgentState&,
                                  const MemberRound::Replies& replies) { tell(replies); },
              .respond = [this](const HttpRequest& request) { return told(request); }}) {}

void Storyteller::answer(const agent::AgentState& state, HttpRequest request, MemberRound::Reply reply) {
    if (const auto since = request.parameter("since"); since && !parse_iso(*since))
        return reply({400, "since: expected a time such as 2026-01-31T04:00:00+01:00\n", "text/plain", {}});
    round_.answer(state, std::move(request), std::move(reply));
}

void Storyteller::tell(const MemberRound::Replies& replies) {
    std::string notes = journal_.since();
    silent_.clear();
    for (const auto& [member, answers] : replies)
        if (const auto text = api::accepted(answers.front()))
            notes += *text;
        else
            silent_.push_back(member.text());
    story_ = story::tell(story::read_notes(notes));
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
