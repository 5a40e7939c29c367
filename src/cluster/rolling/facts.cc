#include "cluster/rolling/facts.h"

#include <algorithm>

#include "cluster/model/apply_delay.h"
#include "cluster/model/server_version.h"

namespace pgherd::rolling {
namespace {

constexpr std::int64_t kSmallLag = std::int64_t{16} << 20;  // bytes

bool is_small(std::optional<std::int64_t> lag) {
    return lag && *lag < kSmallLag;
}

// A standby that has received the WAL can confirm commits, however far its replay is behind.
bool is_ready(const api::ClusterMember& member) {
    if (member.leads() || member.tags.nostream) return member.runs();
    // A restarted delayed standby does not stream until its delay is over.
    if (is_delayed(member.tags) && !member.tags.may_lead() && !member.tags.may_sync()) return member.runs();
    return member.streams() && is_small(member.positions.furthest.lag);
}

// The listing and the answers were made at different times, so either lag may be too large.
void refresh_lag(std::optional<std::uint64_t>& lag, Lsn position, Lsn leader) {
    if (!position.valid() || !leader.valid()) return;
    const std::uint64_t fresh = bytes_between(position, leader);
    lag = std::min(lag.value_or(fresh), fresh);
}

void refresh(api::ClusterMember& member, const api::MemberStatus& status, Lsn leader) {
    if (!status.running() || status.runs_as_leader() != member.leads())
        member.state = to_string(MemberState::stopped);
    else
        member.state = status.replication_state.empty() ? to_string(status.state) : status.replication_state;
    if (!status.xlog) return;
    refresh_lag(member.positions.furthest.lag, status.xlog->furthest(), leader);
    refresh_lag(member.positions.replayed.lag, Lsn{status.xlog->replayed_location.value_or(0)}, leader);
}

}  // namespace

Member& Facts::member(const std::string& name) {
    const auto place = std::ranges::lower_bound(members, name, {}, &Member::name);
    return place != members.end() && place->name == name ? *place : *members.insert(place, {.name = name});
}

void Facts::note_running(const std::vector<api::Operation>& operations) {
    for (const api::Operation& operation : operations)
        if (operation.open()) running.push_back(operation.kind);
}

Facts facts_of(const api::ClusterStatus& cluster, const DynamicConfig& config) {
    Facts facts{.paused = cluster.pause,
                .synchronous_mode = config.standby_cluster ? SynchronousMode::off : config.synchronous_mode};
    for (const api::ClusterMember& listed : cluster.members)
        facts.member(listed.name) = {.name = listed.name,
                                     .leads = listed.leads(),
                                     .ready = is_ready(listed),
                                     .synchronous = listed.synchronous(),
                                     .replayed = is_small(listed.replay_lag()),
                                     .tags = listed.tags};
    return facts;
}

Facts facts_of(const api::ClusterStatus& cluster, const DynamicConfig& config, const Statuses& statuses) {
    static const api::MemberStatus silent;
    const auto status_of = [&](const std::string& name) -> const api::MemberStatus& {
        const auto found = statuses.find(name);
        return found == statuses.end() ? silent : found->second;
    };
    const api::MemberStatus& leader = cluster.leader() ? status_of(cluster.leader()->name) : silent;
    api::ClusterStatus fresh = cluster;
    for (api::ClusterMember& member : fresh.members)
        refresh(member, status_of(member.name), leader.xlog ? leader.xlog->furthest() : Lsn{});
    Facts facts = facts_of(fresh, config);
    if (leader.role == Role::standby_leader) facts.awaited_from_source = leader.awaited_limits;
    for (Member& member : facts.members) {
        const api::MemberStatus& status = status_of(member.name);
        member.settled = !status.settings_due;
        member.pending = status.pending_restart_reason;
        for (const std::string& limit : facts.awaited_from_source) member.pending.erase(limit);
        member.awaited_limits = status.awaited_limits;
        member.refused = status.parameters_not_in_force;
        member.version = status.server_version;
        member.started = status.postmaster_start_time;
    }
    return facts;
}

void want_restarts(Facts& facts, RestartFor cause) {
    for (Member& member : facts.members)
        if (cause == RestartFor::anything ? !member.pending.empty()
                                          : member.pending.contains(std::string(kServerVersion)))
            member.need = Need::restart;
}

int installed_version(const Member& member) {
    const auto found = member.pending.find(std::string(kServerVersion));
    if (found == member.pending.end()) return member.version;
    return parse_server_version(found->second.new_value).value_or(member.version);
}

}  // namespace pgherd::rolling
