#include "cluster/rolling/planner.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <tuple>

#include <fmt/format.h>

#include "cluster/model/damaged.h"
#include "cluster/model/server_version.h"
#include "cluster/model/shared_limits.h"
#include "lib/base/text.h"

namespace pgherd::rolling {
namespace {

using Action = Step::Action;

template <class... Arguments>
Step wait(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
    return {.action = Action::wait, .text = fmt::format(text, std::forward<Arguments>(arguments)...)};
}

// Returns the last member by name that meets the condition. A StatefulSet also updates its last pod first.
const Member* last(const Facts& facts, auto condition) {
    const auto found = std::find_if(facts.members.rbegin(), facts.members.rend(), condition);
    return found == facts.members.rend() ? nullptr : &*found;
}

bool needs_change(const Member& member) {
    return member.need != Need::nothing;
}

bool lowers_shared_limit(const api::PendingRestart::value_type& pending) {
    const auto& [name, values] = pending;
    return std::ranges::contains(kSharedLimits, name) && is_lower(values.new_value, values.old_value);
}

// A lower limit has to reach the primary before any standby can take it, so a switchover would gain nothing.
bool must_restart_in_place(const Member& leader) {
    return leader.need == Need::restart && std::ranges::any_of(leader.pending, lowers_shared_limit);
}

bool only_awaits_limits(const Member& member) {
    return member.need == Need::restart &&
           std::ranges::all_of(std::views::keys(member.pending), [&](const std::string& name) {
               return std::ranges::contains(member.awaited_limits, name);
           });
}

// The leader already runs with a lower limit, which the standby has not replayed yet.
bool lags_in_limits(const Member& standby, const Member& leader) {
    return std::ranges::any_of(standby.awaited_limits, [&](const std::string& name) {
        return standby.pending.contains(name) && !leader.pending.contains(name);
    });
}

Step await_replay(const Member& standby) {
    return wait("{} has not replayed the primary's lower {} yet", standby.name,
                join(standby.awaited_limits, ", "));
}

bool gains_from_change(const Member& standby, const Member& leader) {
    if (only_awaits_limits(standby)) return false;
    // Patroni and earlier releases report no awaited limits, so infer them from the leader's restart.
    return !must_restart_in_place(leader) || !std::ranges::all_of(standby.pending, lowers_shared_limit);
}

std::string purpose_of(const Member& member) {
    if (member.need != Need::restart)
        return member.need == Need::removal ? "to be removed" : "to be replaced";
    std::vector<std::string> names;
    for (const auto& [name, values] : member.pending)
        names.push_back(name != kServerVersion ? name : "PostgreSQL " + values.new_value);
    return "to apply " + join(names, ", ");
}

// A standby may need another restart after the primary's.
std::string attempt_of(const Member& member, const Member& leader) {
    return fmt::format("{} {} {}", member.name, write_json(member.pending),
                       member.leads ? "" : leader.started);
}

Step change(const Member& member, const Member& leader, const Facts& facts) {
    const auto step = [&](Action action, std::string text) {
        return Step{.action = action, .text = std::move(text), .member = member.name};
    };
    if (member.need == Need::replacement) return step(Action::replace, "replace " + member.name);
    if (member.need == Need::removal) return step(Action::remove, "remove " + member.name);
    const std::string attempt = attempt_of(member, leader);
    if (facts.attempts.contains(attempt))
        return step(Action::stuck, fmt::format("{} was restarted {}, but still needs a restart{}",
                                               member.name, purpose_of(member),
                                               std::ranges::any_of(member.pending, lowers_shared_limit)
                                                   ? "; a standby cannot have a lower value than its primary"
                                                   : ""));
    Step restart = step(Action::restart, fmt::format("restart {}{} {}", member.name,
                                                     member.leads ? " in place" : "", purpose_of(member)));
    restart.attempt = attempt;
    return restart;
}

// --- what holds up every change

std::optional<Step> await_other_work(const Facts& facts) {
    if (facts.paused) return wait("the cluster is paused");
    const auto kind = last(facts, [](const Member& member) { return member.need == Need::restart; })
                          ? api::OperationKind::rolling_restart
                          : api::OperationKind::rolling_update;
    for (const api::OperationKind other : facts.running)
        if (other != kind && api::conflict(other, kind) == api::Conflict::waits)
            return wait("a {} is in progress", to_string(other));
    if (const Member* leaving = last(facts, [](const Member& member) { return member.leaving; }))
        return wait("{} is being replaced", leaving->name);
    return std::nullopt;
}

// A standby with an outdated pod may need the very change that is rolled out, so it holds up nothing.
std::optional<Step> replace_broken_standby(const Facts& facts) {
    const Member* broken = last(facts, [](const Member& member) {
        return member.need == Need::replacement && !member.ready && !member.leads;
    });
    const bool another_is_missing =
        facts.members.size() < facts.expected ||
        last(facts, [](const Member& member) { return !needs_change(member) && !member.ready; });
    if (!broken || another_is_missing) return std::nullopt;
    return Step{.action = Action::replace,
                .text = fmt::format("replace {}, which is not ready", broken->name),
                .member = broken->name};
}

std::optional<Step> await_readiness(const Facts& facts) {
    const auto holds_up = [](const Member& member) {
        return !member.ready && (member.need != Need::removal || member.leads);
    };
    if (const Member* member = last(facts, holds_up)) return wait("{} is not ready", member->name);
    if (facts.members.size() < facts.expected)
        return wait("only {} of {} members are present", facts.members.size(), facts.expected);
    if (!last(facts, [](const Member& member) { return member.leads; }))
        return wait("the cluster has no leader");
    return std::nullopt;
}

// Otherwise the leader could hand over to a standby that turns out to need a restart itself.
std::optional<Step> await_same_change(const Facts& facts, const Member& leader) {
    if (leader.need != Need::restart) return std::nullopt;
    if (const Member* behind = last(facts, [](const Member& member) { return !member.settled; }))
        return wait("{} has not read the current configuration yet", behind->name);
    const int version = installed_version(leader);
    const Member* older =
        last(facts, [&](const Member& member) { return installed_version(member) < version; });
    if (version == leader.version || !older) return std::nullopt;
    return wait("PostgreSQL {} is installed on the leader {}, but not yet on {}",
                server_version_text(version), leader.name, older->name);
}

// The next member would not start with that value either.
std::optional<Step> stop_at_refused_value(const Facts& facts, const Member& leader) {
    if (leader.need != Need::restart) return std::nullopt;
    for (const Member& member : facts.members)
        for (const auto& [name, why] : member.refused)
            if (leader.pending.contains(name))
                return Step{.action = Action::stuck,
                            .text = fmt::format("{} is running without {}: {}", member.name, name, why)};
    return std::nullopt;
}

// --- standbys

bool may_be_synchronous(const Member& member) {
    return !member.leads && member.tags.may_sync() && !member.tags.nostream &&
           member.tags.replicatefrom.empty();
}

// A standby that has just returned joins the quorum a moment later.
const Member* awaited_in_quorum(const Facts& facts, const Member& standby) {
    const auto is_other = [&](const Member& member) { return member.name != standby.name; };
    if (facts.synchronous_mode != SynchronousMode::quorum || !standby.synchronous ||
        last(facts, [&](const Member& member) { return is_other(member) && member.synchronous; }))
        return nullptr;
    return last(facts, [&](const Member& member) {
        return is_other(member) && may_be_synchronous(member) && member.tags.may_lead();
    });
}

// Commits wait for a synchronous standby, so another one tries the change first.
std::optional<Step> change_standby(const Facts& facts, const Member& leader) {
    for (const bool synchronous : {false, true}) {
        const Member* standby = last(facts, [&](const Member& member) {
            return needs_change(member) && !member.leads && member.synchronous == synchronous &&
                   gains_from_change(member, leader);
        });
        if (!standby) continue;
        if (const Member* awaited = awaited_in_quorum(facts, *standby))
            return wait("{} is not in the quorum yet", awaited->name);
        return change(*standby, leader, facts);
    }
    return std::nullopt;
}

std::optional<Step> await_lower_limits(const Facts& facts, const Member& leader) {
    const Member* standby = last(facts, only_awaits_limits);
    if (!standby || needs_change(leader)) return std::nullopt;
    return await_replay(*standby);
}

// --- the leader

bool may_succeed(const Member& member, const Facts& facts) {
    return !member.leads && member.tags.may_lead() && !member.tags.nostream &&
           (facts.synchronous_mode == SynchronousMode::off || may_be_synchronous(member));
}

Step change_leader(const Facts& facts, const Member& leader) {
    // A restart in place is better than a switchover from a sound member to a damaged one.
    const bool has_heirs = last(facts, [&](const Member& member) {
        return may_succeed(member, facts) && (!is_damaged(member.tags) || is_damaged(leader.tags));
    });
    // A new pod takes far longer than a restart, so only a single member is replaced while it leads.
    const bool in_place = leader.need == Need::restart ? !has_heirs || must_restart_in_place(leader)
                                                       : facts.members.size() == 1;
    if (in_place) return change(leader, leader, facts);
    const Member* successor = successor_of_leader(facts);
    if (!successor) return wait("no standby can take over from {}", leader.name);
    // Once promoted, such a successor would force its higher limit on the other members.
    if (lags_in_limits(*successor, leader)) return await_replay(*successor);
    return {.action = Action::switchover,
            .text = fmt::format("switch over to {}, as {} has {}", successor->name, leader.name,
                                purpose_of(leader)),
            .member = leader.name,
            .successor = successor->name};
}

std::string what_stays_pending(const Facts& facts) {
    if (facts.awaited_from_source.empty()) return "";
    return fmt::format("{} cannot be lowered until the source of this standby cluster has lowered it",
                       join(facts.awaited_from_source, ", "));
}

// As if the step had succeeded.
void assume_done(const Step& step, Facts& facts) {
    Member& member = facts.member(step.member);
    if (step.action == Action::remove) {
        std::erase_if(facts.members, [&](const Member& each) { return each.name == step.member; });
        return;
    }
    if (step.action == Action::switchover) {
        Member& successor = facts.member(step.successor);
        std::swap(member.leads, successor.leads);
        std::swap(member.synchronous, successor.synchronous);
        if (member.need != Need::restart) return;
    }
    const Member* leader = last(facts, [](const Member& each) { return each.leads; });
    const bool keeps_limits = leader && !member.leads && must_restart_in_place(*leader);
    member.ready = true;
    member.version = installed_version(member);
    std::erase_if(member.pending,
                  [&](const auto& entry) { return !keeps_limits || !lowers_shared_limit(entry); });
    if (member.pending.empty()) member.need = Need::nothing;
}

}  // namespace

Step next_step(const Facts& facts) {
    if (!last(facts, needs_change)) return {.text = what_stays_pending(facts)};
    for (const auto rule : {await_other_work, replace_broken_standby, await_readiness})
        if (auto step = rule(facts)) return std::move(*step);
    const Member& leader = *last(facts, [](const Member& member) { return member.leads; });
    for (const auto rule : {await_same_change, stop_at_refused_value, change_standby, await_lower_limits})
        if (auto step = rule(facts, leader)) return std::move(*step);
    return change_leader(facts, leader);
}

// Among equal candidates, the first by name is chosen, because a StatefulSet removes its last pods first.
const Member* successor_of_leader(const Facts& facts) {
    const auto rank = [](const Member& member) {
        return std::tuple(!is_damaged(member.tags), member.replayed,
                          member.tags.failover_priority.value_or(1));
    };
    const Member* best = nullptr;
    for (const Member& member : facts.members)
        if (may_succeed(member, facts) &&
            (member.synchronous || facts.synchronous_mode == SynchronousMode::off) &&
            (!best || rank(member) > rank(*best)))
            best = &member;
    return best;
}

api::Request request_for(const Step& step) {
    return step.action == Action::switchover ? api::switchover(step.member, step.successor)
                                             : api::restart_if_pending();
}

std::vector<Step> whole_plan(Facts facts) {
    // Assume that each standby replays the lower limits before its turn.
    for (Member& member : facts.members) member.awaited_limits.clear();
    std::vector<Step> steps;
    for (Step step = next_step(facts); step.action != Action::none; step = next_step(facts)) {
        steps.push_back(step);
        if (!step.acts()) break;
        assume_done(step, facts);
    }
    return steps;
}

}  // namespace pgherd::rolling
