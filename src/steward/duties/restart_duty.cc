#include "steward/duties/restart_duty.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/json/json.h"
#include "steward/policy/restarts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestRestart = 10min;  // the checkpoint before it, and recovery
constexpr Duration kSettles = 5s;
constexpr std::string_view kRestartFailed = "restart failed";  // the answer of an agent that has tried it
constexpr std::string_view kSwitchoverFailed = "Switchover ";  // the same
constexpr Duration kInstallationEnds = 30s;  // libraries and extensions may arrive later than the server

// A standby cluster has no primary. Its leader counts while it runs, which it shows by how it gets WAL.
bool is_beside_leader(const Situation& now) {
    const MemberSeen* self = now.member(now.self);
    if (!self || self->role != "standby_leader") return now.beside_primary();
    return self->state == "running" || self->state == "streaming" || self->state == "in archive recovery";
}

}  // namespace

Async<Report> RestartDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    if (!is_beside_leader(*now) || now->upgrading) {
        restarted_.clear();
        upgrade_ = {};
        co_return Report{.text = "", .again = {}, .elsewhere = true};
    }
    if (const Instant time = boottime_now(); time < settled_)
        co_return Report{.text = "", .again = settled_ - time};
    const auto pending = [](const auto& entry) { return entry.second.pending_restart; };
    if (now->care.restart_when_needed && std::ranges::any_of(now->members, pending)) {
        PGHERD_CO_TRY(care::MinorFacts versions, co_await ask_members(now));
        if (versions.pending()) co_return co_await upgrade(now, std::move(versions));
    }
    upgrade_ = {};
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

// The situation does not tell the members' versions.
Async<care::MinorFacts> RestartDuty::ask_members(SituationPtr now) {
    care::MinorFacts facts{.paused = now->config.pause, .members = {}};
    for (const auto& [name, member] : now->members) {
        const auto answer = co_await agent_.call_member("GET", member.api_url, "patroni", "", kSettles);
        const JsonObject status = parse_json_object(answer.value_or("")).value_or(JsonObject());
        facts.members.push_back(care::read_minor_member(name, status, now->config));
        // It would be restarted as if for a parameter.
        if (member.pending_restart && !answer && (member.state == "streaming" || name == now->self))
            co_return std::unexpected(with_context(answer.error(), "cannot ask " + name));
    }
    co_return facts;
}

Async<Report> RestartDuty::upgrade(SituationPtr now, care::MinorFacts facts) {
    using Action = care::MinorStep::Action;
    for (const care::MinorMember& member : facts.members) {
        if (!member.pending() ||
            std::exchange(upgrade_.installed[member.name], member.installed) == member.installed)
            continue;
        upgrade_.begins = after(kInstallationEnds);
        upgrade_.restarted.erase(member.name);
        upgrade_.failure.clear();
    }
    if (!upgrade_.failure.empty()) co_return Report{.text = upgrade_.failure, .again = {}, .trouble = true};
    for (care::MinorMember& member : facts.members) member.tried = upgrade_.restarted.contains(member.name);
    const care::MinorStep step = care::next_minor_step(facts);
    if (step.action == Action::wait)
        co_return Report{"a minor upgrade waits, because " + step.text, kInstallationEnds};
    if (boottime_now() < upgrade_.begins)
        co_return Report{"a minor upgrade begins in a moment", left_until(upgrade_.begins)};
    tools_.log.info("restarts", step.text);
    const bool restarts = step.action == Action::restart;
    const JsonObject body =
        restarts ? JsonObject{{"restart_pending", true}} : JsonObject{{"leader", step.member}};
    const auto done =
        co_await agent_.call_member("POST", now->member(step.member)->api_url,
                                    restarts ? "restart" : "switchover", to_text(body), kLongestRestart);
    if (!done) {
        const std::string text =
            fmt::format("the minor upgrade has stopped at {}: {}", step.member, done.error().message);
        if (!done.error().message.starts_with(restarts ? kRestartFailed : kSwitchoverFailed))
            co_return fail(text);
        // Each further attempt would hold up the clients.
        upgrade_.failure = text + "; `pgherd ctl upgrade` continues it";
        co_return Report{.text = upgrade_.failure, .again = {}, .trouble = true};
    }
    upgrade_.restarted.insert(step.member);
    settled_ = after(kSettles);
    co_return Report{fmt::format("{} has restarted", step.member), kSettles};
}

}  // namespace pgherd::steward
