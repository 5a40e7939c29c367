#include "agent/health/risky_steps.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/health/ailment.h"
#include "cluster/model/damaged.h"
#include "lib/base/text.h"

namespace pgherd::health {
namespace {

// The most WAL that is known to exist on the candidate's timeline or a later one, and who has it.
struct Furthest {
    WalPosition position;
    std::string holder;
};

Furthest furthest_wal(const ClusterView& view, WalPosition own) {
    Furthest furthest{own, ""};
    const auto consider = [&](WalPosition position, const std::string& holder) {
        if (position > furthest.position) furthest = {position, holder};
    };
    for (const auto& [name, member] : view.members)
        if (member.timeline && member.xlog_location)
            consider({*member.timeline, *member.xlog_location}, name.text());
    const std::string leader = "the last leader";
    if (const auto& acknowledged = view.status.acknowledged;
        acknowledged && acknowledged->system_id == view.initialize)
        consider(acknowledged->position, leader);
    else if (view.status.optime)
        consider({own.timeline, *view.status.optime}, leader);
    return furthest;
}

std::optional<std::string> missing_wal(const ClusterView& view, const Member& candidate) {
    const std::string& name = candidate.name.text();
    if (!candidate.timeline || !candidate.xlog_location)
        return fmt::format("The WAL position of {} is unknown, so it may lack commits.", name);
    const WalPosition own{*candidate.timeline, *candidate.xlog_location};
    const auto [position, holder] = furthest_wal(view, own);
    if (holder.empty()) return std::nullopt;
    if (position.timeline > own.timeline)
        return fmt::format(
            "{} is on timeline {}, but {} reached timeline {}. The commits made there will be lost.", name,
            own.timeline.value, holder, position.timeline.value);
    return fmt::format("{} is {} bytes of WAL behind {}. The commits in that WAL may be lost.", name,
                       bytes_between(own.lsn, position.lsn), holder);
}

}  // namespace

std::optional<std::string> why_not_resume(const ClusterView& view, const MemberName& last_leader) {
    if (view.config && view.config->standby_cluster) return std::nullopt;
    for (const auto& [name, member] : view.members)
        if (member.takes_writes() && !view.led_by(name))
            return fmt::format(
                "{0} is running as a primary without the leader lock, and its latest commits could be lost. "
                "To keep them, {1}run `pgherd ctl failover --candidate {0}`. Otherwise save what you need "
                "from it, and stop it",
                name.text(),
                view.unlocked() ? "" : fmt::format("stop PostgreSQL on {} and ", view.leader->name.text()));
    if (view.unlocked() && !last_leader.empty() && !view.member(last_leader))
        return fmt::format(
            "the agent of the last leader {} is not running or cannot reach the store, so its PostgreSQL may "
            "still accept writes. Start that agent, or make sure that the server is down",
            last_leader.text());
    return std::nullopt;
}

std::optional<std::string> why_not_restore(const ClusterView& view) {
    for (const auto& [name, member] : view.members)
        if (!member.build && !member.era && member.tags.may_lead())
            return fmt::format(
                "{} runs Patroni or pgherd 0.1.0, and could be promoted with the data from before the "
                "restore. Upgrade it, stop it, or tag it nofailover",
                name.text());
    return std::nullopt;
}

std::optional<std::string> damaged_successor(const ClusterView& view, const MemberName& candidate) {
    std::vector<std::string> damaged;
    for (const auto& [name, member] : view.members) {
        const bool eligible = !view.led_by(name) && member.running() && member.tags.may_lead() &&
                              (view.sync.standbys.empty() || view.sync.contains(name));
        if (candidate.empty() ? !eligible : name != candidate) continue;
        if (!is_damaged(member.tags)) return std::nullopt;
        damaged.push_back(name.text());
    }
    if (damaged.empty()) return std::nullopt;
    return fmt::format(
        "The data of {} is damaged. After a promotion, queries may fail or miss rows. See `pgherd ctl "
        "status`.",
        join(damaged, " and "));
}

std::vector<std::string> failover_risks(const ClusterView& view, const Member& candidate) {
    const std::string& name = candidate.name.text();
    const Member* leader = view.leader_member();
    if (view.config && view.config->standby_cluster) return {};
    if (ailment_in(candidate) == Ailment::diverged)
        return {fmt::format("{} has diverged from the leader. All commits since then will be lost.", name)};
    // A running leader shuts down cleanly, and sends all of its WAL first.
    if (leader && leader->takes_writes() && candidate.streams()) return {};
    std::vector<std::string> risks;
    if (auto missing = missing_wal(view, candidate))
        risks.push_back(std::move(*missing));
    else if (view.sync.empty())
        risks.push_back(
            fmt::format("Replication is asynchronous. Commits that {} has not received will be lost.", name));
    else if (view.sync.leader != candidate.name &&
             (!view.sync.contains(candidate.name) || view.sync.quorum > 0))
        risks.push_back(fmt::format("{} is not guaranteed to have all acknowledged commits.", name));
    if (view.unlocked() && view.config && view.config->pause)
        risks.emplace_back(
            "The cluster is paused, so nothing stops a former primary that is still running. Make sure that "
            "it "
            "is down.");
    return risks;
}

}  // namespace pgherd::health
