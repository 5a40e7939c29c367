#include "cluster/api/cluster_status.h"

#include <algorithm>
#include <array>

#include "lib/base/enum_names.h"

namespace pgherd::api {
namespace {

constexpr auto kListedRoles = std::to_array<EnumName<ListedRole>>({
    {ListedRole::replica, "replica"},
    {ListedRole::sync_standby, "sync_standby"},
    {ListedRole::quorum_standby, "quorum_standby"},
    {ListedRole::leader, "leader"},
    {ListedRole::standby_leader, "standby_leader"},
});

std::optional<ListedRole> parse_listed_role(std::string_view name) {
    return enum_value(kListedRoles, name);
}

// Patroni writes "unknown" in place of a position or a lag.
void position_fields(Codec& codec, std::string_view lsn_key, std::string_view lag_key, Position& position) {
    std::string lsn = position.lsn ? to_string(*position.lsn) : "unknown";
    Json lag = position.lag ? Json(*position.lag) : Json("unknown");
    codec.always(lsn_key, lsn);
    codec.always(lag_key, lag);
    if (!codec.reads()) return;
    const auto parsed = parse_lsn(lsn);
    position = {parsed ? std::optional(*parsed) : std::nullopt,
                from_json_as<std::optional<std::uint64_t>>(lag)};
}

ClusterMember list(const ClusterView& view, const DynamicConfig& config, const Member& member) {
    const Listing listing = list_member(view, config, member);
    return {
        .name = member.name.text(),
        .role = parse_listed_role(listing.role).value_or(ListedRole::replica),
        .state = std::string(listing.state),
        .api_url = member.api_url,
        .host = member.host(),
        .port = member.port(),
        .timeline = member.timeline.transform([](Timeline timeline) { return timeline.value; }),
        .pending_restart = member.pending_restart,
        .pending_restart_reason = member.pending_restart ? member.pending_restart_reason : PendingRestart(),
        .scheduled_restart = member.scheduled_restart.transform(PlannedRestart::of),
        .tags = member.tags,
        .tls = member.tls,
        .stopping = member.stopping,
        .preparing = member.preparing,
        .successor = member.successor.text(),
        .dry_run = member.dry_run,
        .positions = {.received = {member.receive_lsn, listing.receive_lag},
                      .replayed = {member.replay_lsn, listing.replay_lag},
                      .furthest = {member.xlog_location, listing.lag}}};
}

}  // namespace

std::string_view to_string(ListedRole role) {
    return enum_name(kListedRoles, role);
}

std::optional<std::int64_t> ClusterMember::replay_lag() const {
    return positions.replayed.lag ? positions.replayed.lag : positions.furthest.lag;
}

const ClusterMember* ClusterStatus::find(std::string_view name) const {
    const auto found = std::ranges::find(members, name, &ClusterMember::name);
    return found == members.end() ? nullptr : &*found;
}

const ClusterMember* ClusterStatus::leader() const {
    const auto found = std::ranges::find_if(members, &ClusterMember::leads);
    return found == members.end() ? nullptr : &*found;
}

void fields(Codec& codec, Positions& positions) {
    position_fields(codec, "receive_lsn", "receive_lag", positions.received);
    position_fields(codec, "replay_lsn", "replay_lag", positions.replayed);
    position_fields(codec, "lsn", "lag", positions.furthest);
}

void fields(Codec& codec, ClusterMember& member) {
    codec.always("name", member.name);
    codec.word("role", member.role, parse_listed_role, ListedRole::replica);
    codec.always("state", member.state);
    codec.always("api_url", member.api_url);
    codec.field("host", member.host);
    if (!member.host.empty()) codec.always("port", member.port);
    codec.field("timeline", member.timeline);
    codec.field("pending_restart", member.pending_restart);
    codec.field("pending_restart_reason", member.pending_restart_reason);
    codec.field("scheduled_restart", member.scheduled_restart);
    codec.field("tags", member.tags);
    codec.field("tls", member.tls);
    codec.field("ailment", member.ailment);
    codec.field("turns_clients_away", member.turns_clients_away);
    codec.field("stopping", member.stopping);
    codec.field("preparing", member.preparing);
    codec.field("successor", member.successor);
    codec.field("dry_run", member.dry_run);
    if (!member.leads()) fields(codec, member.positions);
}

void fields(Codec& codec, PlannedSwitchover& switchover) {
    codec.always("at", switchover.at);
    codec.field("from", switchover.from);
    codec.field("to", switchover.to);
}

void fields(Codec& codec, ClusterStatus& cluster) {
    codec.always("members", cluster.members);
    codec.field("pause", cluster.pause);
    codec.field("scheduled_switchover", cluster.scheduled_switchover);
    codec.always("scope", cluster.scope);
}

ClusterStatus list_cluster(const ClusterView& view, const DynamicConfig& config) {
    ClusterStatus cluster{.pause = config.pause};
    for (const auto& [name, member] : view.members) cluster.members.push_back(list(view, config, member));
    if (const auto& request = view.failover; request && request->scheduled_at)
        cluster.scheduled_switchover = {to_iso(*request->scheduled_at), request->leader.text(),
                                        request->candidate.text()};
    return cluster;
}

}  // namespace pgherd::api
