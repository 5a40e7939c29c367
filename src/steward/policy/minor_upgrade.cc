#include "steward/policy/minor_upgrade.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/model/server_version.h"
#include "cluster/patroni/tags.h"
#include "lib/json/fields.h"

namespace pgherd::care {
namespace {

template <class... Arguments>
MinorStep wait_because(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
    return {MinorStep::Action::wait, "", fmt::format(text, std::forward<Arguments>(arguments)...)};
}

MinorStep bring_in(MinorStep::Action action, const MinorMember& member, std::string_view how) {
    return {action, member.name,
            fmt::format("{} {}, from PostgreSQL {} to {}", member.name, how,
                        server_version_text(member.running), server_version_text(member.installed))};
}

}  // namespace

MinorMember read_minor_member(std::string name, const JsonObject& status, const DynamicConfig& config) {
    const Tags tags = parse_tags(object_or_empty(status, "tags"));
    const std::string role = text_in(status, "role");
    const bool leads = role == "primary" || role == "master" || role == "standby_leader";
    const bool follows = text_in(status, "replication_state") == "streaming" || tags.nostream;
    const bool needs_sync = config.synchronous_mode != SynchronousMode::off && !config.standby_cluster;
    const int running = static_cast<int>(number_in(status, "server_version"));
    const JsonObject& reason =
        object_or_empty(object_or_empty(status, "pending_restart_reason"), kServerVersion);
    return {.name = std::move(name),
            .leads = leads,
            .well = text_in(status, "state") == "running" && running != 0 && (leads || follows),
            .synchronous = flag_in(status, "sync_standby") || flag_in(status, "quorum_standby"),
            .may_succeed = !leads && tags.may_lead() && (tags.may_sync() || !needs_sync),
            .running = running,
            .installed = parse_server_version(text_in(reason, "new_value")).value_or(running)};
}

bool MinorFacts::pending() const {
    return std::ranges::any_of(members, &MinorMember::pending);
}

MinorStep next_minor_step(const MinorFacts& facts) {
    using enum MinorStep::Action;
    const auto& members = facts.members;
    for (const MinorMember& member : members)
        if (!member.well) return wait_because("{} does not answer, run or stream", member.name);
    if (!facts.pending()) return {};
    if (facts.paused) return wait_because("the cluster is paused");
    if (std::ranges::count_if(members, &MinorMember::leads) != 1)
        return wait_because("the members do not agree on one leader");
    const MinorMember& leader = *std::ranges::find_if(members, &MinorMember::leads);
    for (const MinorMember& member : members) {
        if (member.pending() && member.tried)
            return wait_because("{} still runs PostgreSQL {} after a restart", member.name,
                                server_version_text(member.running));
        if (leader.pending() && member.installed < leader.installed)
            return wait_because("PostgreSQL {} is installed on the leader {}, but not yet on {}",
                                server_version_text(leader.installed), leader.name, member.name);
    }
    // Commits wait for a synchronous standby, so another one tries the programs first.
    for (const bool synchronous : {false, true})
        for (const MinorMember& member : members)
            if (member.pending() && !member.leads && member.synchronous == synchronous)
                return bring_in(restart, member, "restarts");
    if (std::ranges::any_of(members, &MinorMember::may_succeed))
        return bring_in(switchover, leader, "hands over and restarts as a standby");
    return bring_in(restart, leader, "restarts in place");
}

std::vector<MinorStep> plan_minor_upgrade(MinorFacts facts) {
    std::vector<MinorStep> steps;
    for (MinorStep step; (step = next_minor_step(facts)).action != MinorStep::Action::none;) {
        steps.push_back(step);
        if (step.action == MinorStep::Action::wait) break;
        MinorMember& member = *std::ranges::find(facts.members, step.member, &MinorMember::name);
        member.running = member.installed;
    }
    return steps;
}

}  // namespace pgherd::care
