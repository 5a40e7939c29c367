#include "cluster/api/member_status.h"

#include <algorithm>

#include "cluster/patroni/recollection.h"
#include "lib/base/text.h"

namespace pgherd::api {
namespace {

constexpr std::string_view kUnresponsive = "unknown";

void state_field(Codec& codec, MemberStatus& status) {
    std::string state(status.unresponsive ? kUnresponsive : to_string(status.state));
    codec.always("state", state);
    if (!codec.reads()) return;
    status.unresponsive = state == kUnresponsive;
    status.state =
        status.unresponsive ? MemberState::running : parse_member_state(state).value_or(MemberState::stopped);
}

void server_fields(Codec& codec, MemberStatus& status) {
    codec.field("postmaster_start_time", status.postmaster_start_time);
    codec.field("server_version", status.server_version);
    if (codec.reads()) codec.field("wal", status.xlog);
    codec.field("xlog", status.xlog);
    codec.field("reads_own_wal", status.reads_own_wal);
    codec.field("wal_unverified", status.wal_unverified);
    codec.field("replay_stands_still", status.replay_stands_still);
    codec.field("uncopied_slots", status.uncopied_slots);
    codec.field("sync_standby", status.sync_standby);
    codec.field("quorum_standby", status.quorum_standby);
    codec.field("timeline", status.timeline);
    codec.field("replication_state", status.replication_state);
    codec.field("replication", status.replication);
}

void cluster_fields(Codec& codec, MemberStatus& status) {
    codec.field("pause", status.pause);
    codec.field("cluster_unlocked", status.cluster_unlocked);
    codec.field("failsafe_mode_is_active", status.failsafe_mode_is_active);
    codec.field("failsafe_mode_unknown", status.failsafe_mode_unknown);
    codec.field("leader_missed", status.leader_missed);
    codec.field("former_leaders_left", status.former_leaders_left);
    codec.field("leader_settled", status.leader_settled);
    codec.field("era", status.era);
    codec.field("recalls", status.recalls);
    codec.always("dcs_last_seen", status.dcs_last_seen);
}

void health_fields(Codec& codec, MemberStatus& status) {
    codec.field("store_unreachable", status.store_unreachable);
    codec.field("ailment", status.ailment);
    codec.field("ailment_text", status.ailment_text);
    codec.field("needs_operator", status.needs_operator);
    codec.field("troubles", status.troubles);
    codec.field("warnings", status.warnings);
    codec.field("site", status.site);
}

void agent_fields(Codec& codec, MemberStatus& status) {
    codec.field("tags", status.tags);
    codec.field("database_system_identifier", status.database_system_identifier);
    codec.field("pending_restart", status.pending_restart);
    codec.field("pending_restart_reason", status.pending_restart_reason);
    codec.field("awaited_limits", status.awaited_limits);
    codec.field("settings_due", status.settings_due);
    codec.field("parameters_not_in_force", status.parameters_not_in_force);
    codec.field("scheduled_restart", status.scheduled_restart);
    codec.field("crashed_lately", status.crashed_lately);
    codec.field("watchdog_failed", status.watchdog_failed);
    codec.field("room", status.room);
    codec.field("agent_id", status.agent_id);
    codec.always("patroni", status.agent);
}

PeerIdentity sender_of(const MemberStatus& status) {
    return {MemberName(status.agent.name), status.agent.scope,
            SystemId(parse_uint(status.database_system_identifier).value_or(0))};
}

}  // namespace

Lsn WalStatus::furthest() const {
    return Lsn{location.value_or(std::max(received_location.value_or(0), replayed_location.value_or(0)))};
}

PlannedRestart PlannedRestart::of(const ScheduledRestart& restart) {
    return {.schedule = to_iso(restart.at),
            .role = restart.role ? std::string(to_string(*restart.role)) : "",
            .postgres_version = restart.postgres_version,
            .timeout = restart.timeout.transform(
                [](Duration timeout) -> std::int64_t { return timeout / std::chrono::seconds(1); }),
            .restart_pending = restart.restart_pending};
}

void fields(Codec& codec, WalStatus& wal) {
    codec.field("location", wal.location);
    if (wal.location && !codec.reads()) return;
    codec.field("received_location", wal.received_location);
    codec.field("replayed_location", wal.replayed_location);
    codec.always("replayed_timestamp", wal.replayed_timestamp);
    codec.always("paused", wal.paused);
}

void fields(Codec& codec, Receiver& receiver) {
    codec.always("usename", receiver.usename);
    codec.always("application_name", receiver.application_name);
    codec.always("client_addr", receiver.client_addr);
    codec.always("state", receiver.state);
    codec.always("sync_state", receiver.sync_state);
    codec.always("sync_priority", receiver.sync_priority);
}

void fields(Codec& codec, PlannedRestart& restart) {
    codec.always("schedule", restart.schedule);
    codec.field("role", restart.role);
    codec.field("postgres_version", restart.postgres_version);
    codec.field("timeout", restart.timeout);
    codec.field("restart_pending", restart.restart_pending);
}

void fields(Codec& codec, AgentIdentity& agent) {
    codec.always("version", agent.version);
    codec.always("scope", agent.scope);
    codec.always("name", agent.name);
}

void fields(Codec& codec, MemberStatus& status) {
    state_field(codec, status);
    codec.word("role", status.role, parse_role, Role::uninitialized);
    server_fields(codec, status);
    cluster_fields(codec, status);
    health_fields(codec, status);
    agent_fields(codec, status);
}

Result<MemberStatus> parse_member_status(std::string_view body) {
    const auto object = parse_json_object(body);
    if (!object || !object->contains("state")) return invalid("the response is not a member status");
    MemberStatus status;
    read_into(*object, status);
    return status;
}

Result<PeerStatus> parse_peer_status(std::string_view body) {
    PGHERD_TRY(const MemberStatus status, parse_as<MemberStatus>(body));
    if (!status.xlog) return invalid("its WAL position is unknown (no \"xlog\" in the response)");
    const WalStatus& wal = *status.xlog;
    PeerStatus peer;
    peer.from = sender_of(status);
    peer.state = status.unresponsive ? MemberState::stopped : status.state;
    peer.role = status.role;
    peer.in_recovery = !wal.location && status.role != Role::primary;
    peer.position.timeline = Timeline{status.timeline};
    if (!status.reads_own_wal)
        peer.position.lsn = peer.in_recovery ? wal.furthest() : Lsn{wal.location.value_or(0)};
    peer.replayed = Lsn{wal.replayed_location.value_or(0)};
    peer.replay_held = wal.paused || status.replay_stands_still;
    peer.lacks_slots = !status.uncopied_slots.empty();
    peer.wal_unverified = status.wal_unverified;
    peer.nofailover = !status.tags.may_lead();
    peer.failover_priority = status.tags.may_lead() ? status.tags.failover_priority.value_or(1) : 0;
    peer.watchdog_failed = status.watchdog_failed;
    peer.failsafe_bound = status.failsafe_mode_is_active;
    peer.failsafe_unsure = status.failsafe_mode_unknown;
    peer.room = status.room;
    peer.pause = status.pause;
    peer.misses = Revision(status.leader_missed.value_or(0));
    peer.left = Revision(status.former_leaders_left);
    peer.settled = Revision(status.leader_settled);
    peer.era = status.era;
    peer.recalls = parse_recollection(status.recalls);
    return peer;
}

Result<PeerAgent> parse_peer_agent(std::string_view body) {
    PGHERD_TRY(const MemberStatus status, parse_member_status(body));
    return PeerAgent{sender_of(status), status.agent_id};
}

}  // namespace pgherd::api
