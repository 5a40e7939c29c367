#include "steward/duties/restart_duty.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/model/server_version.h"
#include "cluster/patroni/dynamic_config.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;
using Action = rolling::Step::Action;
using api::OperationState;

constexpr Duration kMemberPatience = 5s;
constexpr Duration kInstallationEnds = 30s;  // libraries and extensions may arrive later than the server
constexpr Duration kSettles = 5s;            // until the members have published what a restart has changed
constexpr Duration kShortestLook = 250ms;
constexpr Duration kLongestLook = 30s;
constexpr Duration kLongWait = 1min;

constexpr const char* kByHand =
    "See the member's log, and then continue with `pgherd ctl restart --rolling`.";

// A standby cluster has no primary, and its leader counts while it runs.
bool is_beside_leader(const Situation& now) {
    const api::ClusterMember* self = now.own_member();
    return self && self->role == api::ListedRole::standby_leader ? self->runs() : now.beside_primary();
}

bool has_pending_restart(const Situation& now) {
    return std::ranges::any_of(now.members, [](const auto& entry) { return entry.second.pending_restart; });
}

}  // namespace

Async<Report> RestartDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    const bool responsible = is_beside_leader(*now) && !now->upgrading;
    if (!responsible || !now->care.restart_when_needed || !has_pending_restart(*now)) {
        // A member that has just restarted may report the same pending restart again.
        const bool settles = roll_ && clock_.now() < roll_->progressed + kSettles;
        if (!settles) roll_.reset();
        co_return Report{.again = settles ? std::optional(kSettles) : std::nullopt,
                         .elsewhere = !responsible};
    }
    if (!roll_)
        roll_ = {.operation = {.kind = api::OperationKind::rolling_restart, .began = to_iso(clock_.wall())},
                 .progressed = clock_.now()};
    Roll& roll = *roll_;
    rolling::Facts facts = co_await gather(now);
    note_goal(roll, *now, facts);
    if (!roll.failure.empty()) co_return Report{.text = roll.failure, .trouble = true, .hint = kByHand};
    if (clock_.now() < roll.not_before)
        co_return Report{"the rolling restart will continue shortly", roll.not_before - clock_.now()};
    facts.attempts = roll.attempts;
    rolling::Step step = rolling::next_step(facts);
    if (step.acts()) co_return co_await take(roll, std::move(step), now);
    // No event says that a standby has caught up.
    const Duration waited = clock_.now() - roll.progressed;
    const Duration again = std::clamp<Duration>(waited / 4, kShortestLook, kLongestLook);
    if (step.action == Action::none) {
        describe(roll, OperationState::done, step.text);
        co_return Report{step.text, again};
    }
    describe(roll, OperationState::waiting, step.text);
    co_return Report{
        .text = "a rolling restart is waiting: " + step.text,
        .again = again,
        .warning = waited >= kLongWait,
        .hint = step.action == Action::stuck ? kByHand : "It continues automatically once that is resolved."};
}

// A member's configuration is read before its status, so that the status is about that configuration.
asio::awaitable<rolling::Facts> RestartDuty::gather(SituationPtr now) {
    api::ClusterStatus cluster{.pause = now->config.pause};
    rolling::Statuses statuses;
    for (const auto& [name, member] : now->members) {
        cluster.members.push_back(member);
        const auto document = api::accepted_as<JsonObject>(
            co_await agent_.call_member(member.api_url, api::get("config", kMemberPatience)));
        if (!document) continue;
        auto status =
            api::status_in(co_await agent_.call_member(member.api_url, api::get("patroni", kMemberPatience)));
        if (!status) continue;
        const auto config = parse_dynamic_config(*document);
        if (!config || config->parameters != now->config.parameters) status->settings_due = true;
        statuses[name] = std::move(*status);
    }
    rolling::Facts facts = rolling::facts_of(cluster, now->config, statuses);
    rolling::want_restarts(facts);
    if (const api::ClusterMember* self = now->own_member())
        facts.note_running((co_await agent_.steward_of(self->api_url)).operations(now->self));
    co_return facts;
}

void RestartDuty::note_goal(Roll& roll, const Situation& now, const rolling::Facts& facts) const {
    bool changed = std::exchange(roll.goal.parameters, now.config.parameters) != now.config.parameters;
    for (const rolling::Member& member : facts.members) {
        const int installed = rolling::installed_version(member);
        if (!member.pending.contains(std::string(kServerVersion)) ||
            std::exchange(roll.goal.versions[member.name], installed) == installed)
            continue;
        roll.not_before = clock_.now() + kInstallationEnds;
        changed = true;
    }
    if (!changed) return;
    roll.failure.clear();
    roll.attempts.clear();
    roll.progressed = clock_.now();
}

Async<Report> RestartDuty::take(Roll& roll, rolling::Step step, SituationPtr now) {
    log_.info("restarts", step.text);
    describe(roll, OperationState::running, step.text);
    auto reply = co_await agent_.call_member(now->member(step.member)->api_url, rolling::request_for(step));
    const bool attempted = reply && reply->reason == api::Reason::attempt_failed;
    if (const auto done = api::accepted(std::move(reply)); !done) {
        const std::string text = fmt::format("could not {}: {}", step.text, done.error().message);
        describe(roll, attempted ? OperationState::failed : OperationState::waiting, text);
        // A member that was busy, or did not answer, is asked again.
        if (!attempted) co_return fail(text);
        // The next member would not start either, and each further switchover would hold up the clients.
        roll.failure = text;
        co_return Report{.text = text, .trouble = true, .hint = kByHand};
    }
    roll.attempts.insert(step.attempt);
    roll.progressed = clock_.now();
    describe(roll, OperationState::done, step.text);
    co_return Report{fmt::format("{} has restarted", step.member), kShortestLook};
}

void RestartDuty::describe(Roll& roll, OperationState state, std::string text) {
    roll.operation.state = state;
    roll.operation.text = std::move(text);
    on_change();
}

void RestartDuty::show(api::DutyReport& report) const {
    if (roll_ && roll_->operation.state != OperationState::done) report.automatic = roll_->operation;
}

}  // namespace pgherd::steward
