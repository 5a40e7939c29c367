#include "steward/duties/restart_duty.h"

#include <fmt/format.h>

#include "steward/policy/restarts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestRestart = 10min;  // the checkpoint before it, and recovery
constexpr Duration kSettles = 5s;
constexpr std::string_view kRestartFailed = "restart failed";  // the answer of an agent that has tried it

}  // namespace

Async<Report> RestartDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    if (!now->beside_primary()) {
        restarted_.clear();
        co_return Report{.text = "", .again = {}, .elsewhere = true};
    }
    if (const Instant time = boottime_now(); time < settled_)
        co_return Report{.text = "", .again = settled_ - time};
    care::RestartFacts facts{.wished = now->care.restart_when_needed, .paused = now->config.pause};
    for (const auto& [name, member] : now->members) {
        if (!member.pending_restart) restarted_.erase(name);
        facts.members.push_back({.name = name,
                                 .leads = name == now->self,
                                 .well = name == now->self || member.state == "streaming",
                                 .pending = member.pending_restart,
                                 .tried = restarted_.contains(name)});
    }
    const care::RestartStep step = care::next_restart(facts);
    if (step.member.empty()) co_return Report{std::string(step.rule)};
    // The next member would not start either.
    if (failure_.parameters == now->config.parameters && !failure_.text.empty())
        co_return Report{.text = failure_.text, .again = {}, .trouble = true};
    tools_.log.info("restarts", fmt::format("{} restarts: {}", step.member, step.rule));
    const auto done = co_await agent_.call_member("POST", now->member(step.member)->api_url, "restart",
                                                  R"({"restart_pending":true})", kLongestRestart);
    // A member that was busy, or did not answer, has not tried the parameters. It is asked again.
    if (!done && !done.error().message.starts_with(kRestartFailed))
        co_return fail(fmt::format("cannot restart {} now: {}", step.member, done.error().message));
    if (!done) {
        failure_ = {now->config.parameters, fmt::format("{} cannot restart with the changed parameters: {}",
                                                        step.member, done.error().message)};
        co_return Report{.text = failure_.text, .again = {}, .trouble = true};
    }
    // What standbys could not take over before the primary had it, they can now.
    if (step.member == now->self) restarted_.clear();
    restarted_.insert(step.member);
    settled_ = after(kSettles);
    co_return Report{fmt::format("{} has restarted", step.member), kSettles};
}

}  // namespace pgherd::steward
