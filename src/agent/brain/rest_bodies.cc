#include "agent/brain/rest_bodies.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/brain/own_health.h"
#include "agent/brain/site_report.h"
#include "agent/syncrep/receivers.h"
#include "cluster/patroni/recollection.h"
#include "cluster/patroni/records.h"
#include "cluster/spec/platform_settings.h"
#include "lib/base/hash.h"
#include "lib/json/fields.h"

namespace pgherd::agent {
namespace {

api::WalStatus xlog(const PostgresState& pg) {
    if (!*pg.in_recovery) return {.location = pg.position.value};
    return {.received_location = pg.received.value,
            .replayed_location = pg.replayed.value,
            .replayed_timestamp = pg.replayed_timestamp.transform(to_iso_with_blank),
            .paused = pg.replay_paused};
}

// Members appear under their own names, whichever they connect with.
std::string receiver_name(const AgentState& state, const ReplicationRow& row) {
    if (state.seen.cluster)
        for (const auto& [name, member] : state.seen.cluster->members)
            if (row.application_name == syncrep::qualified_name(name, state.config.scope)) return name.text();
    return row.application_name;
}

// What PostgreSQL says of itself.
void add_server(api::MemberStatus& status, const AgentState& state) {
    const PostgresState& pg = state.seen.pg;
    if (pg.postmaster_start_time) status.postmaster_start_time = to_iso_with_blank(*pg.postmaster_start_time);
    status.server_version = pg.server_version;
    status.xlog = xlog(pg);
    status.reads_own_wal = pg.reads_own_wal;
    status.wal_unverified = pg.standby() && !ha::has_verified_wal(pg, state.decision.memory);
    status.replay_stands_still = pg.replay_held && pg.replay_held != ReplayObstacle::delay;
    status.uncopied_slots.assign(state.uncopied_slots.begin(), state.uncopied_slots.end());
    status.sync_standby = is_sync_standby(state, false);
    status.quorum_standby = is_sync_standby(state, true);
    status.timeline = pg.timeline.value;
    status.replication_state = state.published.replication_state;
    for (const ReplicationRow& row : pg.replication)
        status.replication.push_back(
            {.usename = row.usename,
             .application_name = receiver_name(state, row),
             .client_addr = row.client_addr.empty() ? std::nullopt : std::optional(row.client_addr),
             .state = row.state,
             .sync_state = row.sync_state,
             .sync_priority = row.sync_priority});
}

bool misses_leader(const AgentState& state) {
    return state.seen.pulse != ha::Pulse::heard && state.seen.cluster && !state.seen.cluster->unlocked();
}

void add_cluster_state(api::MemberStatus& status, const AgentState& state) {
    status.pause = state.paused();
    status.cluster_unlocked = !state.seen.cluster || state.seen.cluster->unlocked();
    status.failsafe_mode_is_active = state.failsafe_active || state.bound_in_failsafe();
    status.failsafe_mode_unknown = state.unsure_in_failsafe() && !state.leads();
    if (misses_leader(state)) status.leader_missed = state.seen.cluster->leader->modified.value();
    status.former_leaders_left = state.decision.memory.left.value();
    if (state.leads()) status.leader_settled = state.settled.value();
    status.era = state.published.era;
    if (!state.recalls.empty()) status.recalls = write_recollection(state.recalls);
    status.dcs_last_seen = epoch_seconds(state.store_last_seen);
}

void add_agent(api::MemberStatus& status, const AgentState& state) {
    status.tags = state.config.tags;
    if (state.standby_leaves()) status.tags.all["nofailover"] = status.tags.nofailover = true;
    if (auto id = system_id(state)) status.database_system_identifier = std::to_string(id->value());
    status.pending_restart = state.published.pending_restart;
    if (status.pending_restart) status.pending_restart_reason = state.published.pending_restart_reason;
    status.awaited_limits = state.seen.pg.awaited_limits;
    status.settings_due = state.settings_due;
    status.parameters_not_in_force = state.seen.pg.not_in_force;
    status.parameters_not_in_force.merge(overruled_by_platform(state.config, state.seen.config));
    status.scheduled_restart = state.scheduled_restart.transform(api::PlannedRestart::of);
    status.crashed_lately = state.published.crashed_lately;
    status.watchdog_failed = !state.seen.watchdog_usable || state.lacks_watchdog;
    status.room = state.seen.pg.room;
    status.agent_id = state.agent_id;
    status.agent = {std::string(kPatroniVersion), state.config.scope, state.config.name.text()};
}

void add_health(api::MemberStatus& status, const AgentState& state) {
    status.store_unreachable = !state.seen.store_ok;
    if (const auto ailment = own_ailment(state); ailment != health::Ailment::none) {
        status.ailment = to_string(ailment);
        status.ailment_text = fmt::format("{} {}", describe(ailment, state.config.name), remedy(ailment));
    }
    status.troubles = own_troubles(state);
    status.needs_operator = in_one_text(status.troubles);
    status.warnings = state.warnings;
    if (speaks_for_site(state)) status.site = state.site;
}

}  // namespace

bool answers(const AgentState& state) {
    return state.seen.pg.running() && state.seen.pg.in_recovery.has_value();
}

bool is_sync_standby(const AgentState& state, bool quorum) {
    auto wanted = quorum ? SynchronousMode::quorum : SynchronousMode::on;
    return state.seen.pg.standby() && state.seen.config.synchronous_mode == wanted && state.seen.cluster &&
           state.seen.cluster->sync.contains(state.config.name);
}

std::optional<SystemId> system_id(const AgentState& state) {
    if (state.seen.pg.system_id) return state.seen.pg.system_id;
    if (state.seen.pg.control) return state.seen.pg.control->system_id;
    return state.seen.cluster ? state.seen.cluster->initialize : std::nullopt;
}

PeerIdentity identity(const AgentState& state) {
    return {state.config.name, state.config.scope, system_id(state).value_or(SystemId())};
}

std::int64_t epoch_seconds(WallTime time) {
    return std::chrono::duration_cast<std::chrono::seconds>(time.time_since_epoch()).count();
}

// What a dead steward has said last must not pass for the present.
api::StewardReport steward_report(const AgentState& state) {
    api::StewardReport report = state.steward.report;
    if (state.steward_is_silent())
        report.duties.push_back({.name = std::string(api::kSilentSteward),
                                 .state = api::DutyState::failing,
                                 .text = "the steward has stopped reporting, so no backups are being taken, "
                                         "PgBouncer may accept withdrawn passwords and addresses, and the "
                                         "other checks may be out of date"});
    // Shown beside the duties, as no steward knows the gateways of other machines and pods.
    const Gateways& gateways = state.gateways;
    const bool expected = gateways.enabled() || !gateways.entries().empty();
    const std::string warnings = gateways.warnings();
    if (expected && !report.duties.empty() && state.serves_as_leader() && gateways.troubles().empty())
        report.duties.push_back({.name = "gateways",
                                 .state = api::DutyState::well,
                                 .text = warnings.empty() ? gateways.summary() : warnings,
                                 .warning = !warnings.empty()});
    return report;
}

std::vector<health::Check> own_checks(const AgentState& state) {
    return health::check_member(state.config.name.text(), {member_status(state), steward_report(state)},
                                health::needs_stewards(state.seen.config.document));
}

std::string mark_of(const AgentState& state) {
    std::string shown = fmt::format("serves: {}\n", state.serves_as_leader());
    if (const auto& view = state.seen.cluster)
        for (const auto& [name, member] : view->members) {
            const Listing listing = list_member(*view, state.seen.config, member);
            shown += fmt::format("{}: {} {}\n", name.text(), view->led_by(name), listing.state);
        }
    if (const auto& view = state.seen.cluster; view && view->upgrade && view->upgrade->under_way())
        shown += fmt::format("upgrade: {}\n", to_string(view->upgrade->phase));
    shown += fmt::format("store: {}\nmisses the leader: {}\n", state.seen.store_ok, misses_leader(state));
    shown += fmt::format("ailment: {}\n", to_string(own_ailment(state)));
    for (const health::Check& check : own_checks(state))
        if (check.failed()) shown += fmt::format("{}: {}\n", check.name, check.text);
    // A rollout that waits needs a person, too (platform/rollout/pause.h).
    if (const auto pods = number_in(object_or_empty(state.seen.config.document, "rollout"), "waits_after"))
        shown += fmt::format("rollout: {}\n", pods);
    return fmt::format("{:016x}", hash_of(shown));
}

api::MemberStatus member_status(const AgentState& state) {
    api::MemberStatus status{.state = state.published.state,
                             .unresponsive = state.published.running() && !answers(state),
                             .role = state.published.role};
    if (answers(state)) add_server(status, state);
    add_cluster_state(status, state);
    add_health(status, state);
    add_agent(status, state);
    return status;
}

api::ClusterStatus cluster_status(const AgentState& state) {
    const auto& view = state.seen.cluster;
    if (!view) return {.pause = state.paused(), .scope = state.config.scope};
    api::ClusterStatus cluster = api::list_cluster(*view, state.seen.config);
    cluster.scope = state.config.scope;
    for (api::ClusterMember& member : cluster.members) {
        const auto ailment = health::ailment_in(view->members.at(MemberName(member.name)));
        member.ailment = to_string(ailment);
        member.turns_clients_away = turns_clients_away(ailment);
    }
    return cluster;
}

std::optional<JsonObject> config_body(const AgentState& state) {
    if (!state.seen.cluster || !state.seen.cluster->config) return std::nullopt;
    return state.seen.cluster->config->document;
}

std::optional<JsonObject> failsafe_body(const AgentState& state) {
    if (!state.seen.config.failsafe_mode || !state.seen.cluster) return std::nullopt;
    JsonObject body;
    for (const auto& [name, url] : state.seen.cluster->failsafe) body[name.text()] = url;
    return body;
}

}  // namespace pgherd::agent
