#include "platform/local/leaving.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/ha/slots.h"
#include "cluster/api/operation.h"
#include "cluster/patroni/records.h"
#include "cluster/rolling/planner.h"

namespace pgherd::local {
namespace {

bool leaves(const Leaving& leaving, const MemberName& name) {
    return std::ranges::contains(leaving, name.text());
}

// With quorum commit, a commit may be on the leader and on leaving voters alone. The remaining voters may
// elect a leader only if they are as many as an election needed before.
SyncRecord sync_without(SyncRecord sync, const Leaving& leaving) {
    std::erase_if(sync.standbys, [&](const MemberName& name) { return leaves(leaving, name); });
    if (std::cmp_greater(sync.standbys.size(), sync.quorum)) return sync;
    sync.standbys.clear();
    sync.quorum = 0;
    return sync;
}

}  // namespace

Handover next_handover(const ClusterView& cluster, std::vector<MemberView> members, const Leaving& leaving) {
    if (cluster.upgrade && cluster.upgrade->under_way()) return {.missing = "a major upgrade is in progress"};
    std::erase_if(members,
                  [&](const MemberView& member) { return leaves(leaving, MemberName(member.name)); });
    const Member* leader = cluster.leader_member();
    if (!leader || !leaves(leaving, leader->name)) return {.missing = what_is_missing(members)};
    if (const Status allowed = api::check_overlap(leader->operations, api::OperationKind::switchover);
        !allowed)
        return {.missing = allowed.error().message};
    Handover next{.missing = fmt::format("{} is the leader, and none of the remaining members has taken over",
                                         leader->name.text())};
    if (!leader->running() ||
        (cluster.failover && !cluster.failover->empty() && !cluster.failover->scheduled_at))
        return next;
    const DynamicConfig config = cluster.config.value_or(DynamicConfig{});
    rolling::Facts facts = rolling::facts_of(api::list_cluster(cluster, config), config);
    std::erase_if(facts.members, [&](const rolling::Member& member) {
        const auto stays = std::ranges::find(members, member.name, &MemberView::name);
        return stays == members.end() || stays->state != "streaming";
    });
    if (const rolling::Member* successor = rolling::successor_of_leader(facts)) {
        next.request = {.leader = leader->name, .candidate = MemberName(successor->name)};
    } else if (std::ranges::count(members, "streaming", &MemberView::state) > 0) {
        for (const MemberName& name : cluster.sync.standbys)
            if (leaves(leaving, name)) next.to_stop.push_back(name.text());
    }
    return next;
}

Result<std::vector<Swap>> forgetting(const ClusterView& cluster, const Leaving& leaving) {
    for (const MemberName& last : {cluster.sync.leader, cluster.claim.member})
        if (leaves(leaving, last))
            return fail(
                fmt::format("{} was the last leader, so the others may be missing commits", last.text()));
    std::vector<Swap> swaps;
    const auto write = [&](std::string key, std::optional<std::string> value) {
        swaps.push_back({.key = std::move(key), .expect = Always{}, .value = std::move(value)});
    };
    if (std::ranges::any_of(cluster.sync.standbys,
                            [&](const MemberName& name) { return leaves(leaving, name); }))
        write("sync", write_sync(sync_without(cluster.sync, leaving)));
    if (const auto& wish = cluster.failover;
        wish && (leaves(leaving, wish->leader) || leaves(leaving, wish->candidate)))
        write("failover", std::nullopt);
    StatusRecord status = cluster.status;
    auto failsafe = cluster.failsafe;
    for (const std::string& text : leaving) {
        const MemberName name(text);
        if (cluster.member(name)) write("members/" + text, std::nullopt);
        status.slots.erase(ha::slot_name(name));
        std::erase(status.retain_slots, ha::slot_name(name));
        failsafe.erase(name);
    }
    if (write_status(status) != write_status(cluster.status)) write("status", write_status(status));
    if (failsafe != cluster.failsafe) write("failsafe", write_failsafe(failsafe));
    return swaps;
}

}  // namespace pgherd::local
