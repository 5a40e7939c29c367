#include "agent/brain/gate.h"

#include <set>

#include <fmt/format.h>

namespace pgherd::agent {
namespace {

using api::OperationKind;

std::set<OperationKind> running_operations(const AgentState& state) {
    std::vector<std::string> names = exclusive_operations(state);
    std::set<OperationKind> running;
    if (const auto& view = state.seen.cluster) {
        if (const Member* leader = view->leader_member(); leader && leader->name != state.config.name)
            names = leader->operations;
        if (view->upgrade && view->upgrade->under_way()) running.insert(OperationKind::major_upgrade);
        if (view->failover && !view->failover->empty() && !view->failover->scheduled_at)
            running.insert(OperationKind::switchover);
    }
    if (const auto& site = state.seen.config.site;
        site && (site->requested || !site->leaving.empty() || state.seen.other_site.switchover_due))
        running.insert(OperationKind::site_switchover);
    for (const std::string& name : names)
        if (const auto kind = api::parse_operation_kind(name)) running.insert(*kind);
    return running;
}

std::string_view way_to_end(OperationKind running) {
    if (running == OperationKind::import) return "end it with `pgherd ctl cancel` first";
    if (running == OperationKind::site_switchover)
        return "wait for it, or withdraw it with `pgherd ctl site switchover --cancel`";
    return "wait for it, or see `pgherd ctl operations`";
}

}  // namespace

// What a dead steward has reported last must not block anything for good.
std::vector<std::string> exclusive_operations(const AgentState& state) {
    if (state.steward_is_silent() || !state.leads()) return {};
    return state.steward.report.exclusive_operations();
}

std::optional<OperationKind> forbidding_operation(const AgentState& state, OperationKind wanted) {
    for (const OperationKind running : running_operations(state))
        if (running != wanted && api::conflict(running, wanted) == api::Conflict::refused) return running;
    return std::nullopt;
}

std::optional<CommandAnswer> refuse_overlap(const AgentState& state, OperationKind wanted) {
    const auto running = forbidding_operation(state, wanted);
    if (!running) return std::nullopt;
    return CommandAnswer{409,
                         fmt::format("{} is in progress; {}", api::in_words(*running), way_to_end(*running))};
}

}  // namespace pgherd::agent
