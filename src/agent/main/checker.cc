#include "agent/main/checker.h"

#include "agent/brain/rest_bodies.h"
#include "agent/brain/rest_commands.h"
#include "agent/health/summary.h"

namespace pgherd::app {

Checker::Checker(EventLoop& loop, const CtlConfig& config)
    : round_(loop, config, {"patroni", "steward"},
             {.completed = [this](const agent::AgentState& state,
                                  MemberRound::Replies replies) { check(state, std::move(replies)); },
              .respond = [this](const HttpRequest&) { return response_; }}) {}

void Checker::check(const agent::AgentState& state, MemberRound::Replies replies) {
    if (!state.seen.cluster) {
        response_ = agent::text_answer(503, "the store has not been read yet");
        return;
    }
    health::ClusterAnswers answers{
        {state.config.name, {agent::member_status(state), agent::steward_report(state)}}};
    for (auto& [name, member] : replies)
        answers.emplace(name, health::MemberAnswers{api::status_in(std::move(member[0])),
                                                    api::steward_report_in(std::move(member[1]))});
    response_ = {.body = write_json(health::summarize(*state.seen.cluster, answers))};
}

}  // namespace pgherd::app
