#include "agent/brain/rest_bodies.h"

#include <algorithm>

#include <boost/json/array.hpp>
#include <fmt/format.h>

#include "agent/brain/own_health.h"
#include "agent/syncrep/receivers.h"
#include "cluster/patroni/recollection.h"
#include "cluster/patroni/records.h"
#include "cluster/spec/platform_settings.h"
#include "lib/base/hash.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::agent {
namespace {

Json number(Lsn lsn) {
    return lsn.value;
}
Json text(std::string_view value) {
    return Json(value);
}

JsonObject xlog(const PostgresState& pg) {
    if (!*pg.in_recovery) return {{"location", number(pg.position)}};
    Json at = nullptr;
    if (pg.replayed_timestamp) at = to_iso_with_blank(*pg.replayed_timestamp);
    return {{"received_location", number(pg.received)},
            {"replayed_location", number(pg.replayed)},
            {"replayed_timestamp", at},
            {"paused", pg.replay_paused}};
}

// Members appear under their own names, whichever they connect with.
std::string receiver_name(const AgentState& state, const ReplicationRow& row) {
    if (state.seen.cluster)
        for (const auto& [name, member] : state.seen.cluster->members)
            if (row.application_name == syncrep::qualified_name(name, state.config.scope)) return name.text();
    return row.application_name;
}

boost::json::array replication(const AgentState& state) {
    boost::json::array rows;
    for (const ReplicationRow& row : state.seen.pg.replication)
        rows.push_back(
            JsonObject{{"usename", row.usename},
                       {"application_name", receiver_name(state, row)},
                       {"client_addr", row.client_addr.empty() ? Json(nullptr) : Json(row.client_addr)},
                       {"state", row.state},
                       {"sync_state", row.sync_state},
                       {"sync_priority", row.sync_priority}});
    return rows;
}

// What PostgreSQL says of itself.
void add_server(JsonObject& body, const AgentState& state) {
    const PostgresState& pg = state.seen.pg;
    if (pg.postmaster_start_time)
        body["postmaster_start_time"] = to_iso_with_blank(*pg.postmaster_start_time);
    body["server_version"] = pg.server_version;
    body["xlog"] = xlog(pg);
    if (pg.reads_own_wal) body["reads_own_wal"] = true;
    if (pg.standby() && !ha::has_verified_wal(pg, state.decision.memory)) body["wal_unverified"] = true;
    if (pg.replay_held && pg.replay_held != ReplayObstacle::delay) body["replay_stands_still"] = true;
    if (!state.uncopied_slots.empty())
        body["uncopied_slots"] = boost::json::array(state.uncopied_slots.begin(), state.uncopied_slots.end());
    if (is_sync_standby(state, false)) body["sync_standby"] = true;
    if (is_sync_standby(state, true)) body["quorum_standby"] = true;
    if (pg.timeline.known()) body["timeline"] = pg.timeline.value;
    if (!state.published.replication_state.empty())
        body["replication_state"] = state.published.replication_state;
    if (!pg.replication.empty()) body["replication"] = replication(state);
}

JsonObject as_json(const ScheduledRestart& restart) {
    JsonObject body{{"schedule", to_iso(restart.at)}};
    if (restart.role) body["role"] = text(to_string(*restart.role));
    if (!restart.postgres_version.empty()) body["postgres_version"] = restart.postgres_version;
    if (restart.timeout)
        body["timeout"] = std::chrono::duration_cast<std::chrono::seconds>(*restart.timeout).count();
    if (restart.restart_pending) body["restart_pending"] = true;
    return body;
}

JsonObject as_json(const std::map<std::string, PendingRestartReason>& reasons) {
    JsonObject body;
    for (const auto& [parameter, reason] : reasons)
        body[parameter] = JsonObject{{"old_value", reason.old_value}, {"new_value", reason.new_value}};
    return body;
}

bool misses_leader(const AgentState& state) {
    return state.seen.pulse != ha::Pulse::heard && state.seen.cluster && !state.seen.cluster->unlocked();
}

void add_cluster_state(JsonObject& body, const AgentState& state) {
    if (state.paused()) body["pause"] = true;
    if (!state.seen.cluster || state.seen.cluster->unlocked()) body["cluster_unlocked"] = true;
    if (state.failsafe_active || state.bound_in_failsafe()) body["failsafe_mode_is_active"] = true;
    if (state.unsure_in_failsafe() && !state.leads()) body["failsafe_mode_unknown"] = true;
    if (misses_leader(state)) body["leader_missed"] = state.seen.cluster->leader->modified.value();
    if (const Revision left = state.decision.memory.left; left != Revision())
        body["former_leaders_left"] = left.value();
    if (state.published.era) body["era"] = *state.published.era;
    if (!state.recalls.empty()) body["recalls"] = write_recollection(state.recalls);
    body["dcs_last_seen"] = epoch_seconds(state.store_last_seen);
}

void add_agent(JsonObject& body, const AgentState& state) {
    JsonObject tags = state.config.tags.all;
    if (state.standby_leaves()) tags["nofailover"] = true;
    if (!tags.empty()) body["tags"] = std::move(tags);
    if (auto id = system_id(state)) body["database_system_identifier"] = std::to_string(id->value());
    if (state.published.pending_restart) {
        body["pending_restart"] = true;
        body["pending_restart_reason"] = as_json(state.published.pending_restart_reason);
    }
    if (state.settings_due) body["settings_due"] = true;
    auto not_in_force = state.seen.pg.not_in_force;
    not_in_force.merge(overruled_by_platform(state.config, state.seen.config));
    if (!not_in_force.empty()) body["parameters_not_in_force"] = object_of(not_in_force);
    if (state.scheduled_restart) body["scheduled_restart"] = as_json(*state.scheduled_restart);
    if (state.published.crashed_lately) body["crashed_lately"] = true;
    if (!state.seen.watchdog_usable) body["watchdog_failed"] = true;
    if (state.seen.pg.room) body["room"] = *state.seen.pg.room;
    body["patroni"] = JsonObject{{"version", text(kPatroniVersion)},
                                 {"scope", state.config.scope},
                                 {"name", state.config.name.text()}};
}

void add_health(JsonObject& body, const AgentState& state) {
    if (!state.seen.store_ok) body["store_unreachable"] = true;
    if (const auto ailment = own_ailment(state); ailment != health::Ailment::none) {
        body["ailment"] = text(to_string(ailment));
        body["ailment_text"] = describe(ailment, state.config.name);
    }
    const Troubles troubles = own_troubles(state);
    if (troubles.empty()) return;
    body["needs_operator"] = in_one_text(troubles);
    body["troubles"] = object_of(troubles);
}

// --- GET /cluster

void add_position(JsonObject& body, std::string_view prefix, std::optional<Lsn> position,
                  std::optional<std::uint64_t> lag) {
    auto key = [&](std::string_view name) { return std::string(prefix).append(name); };
    body[key("lsn")] = position ? to_string(*position) : std::string("unknown");
    body[key("lag")] = lag ? Json(*lag) : Json("unknown");
}

JsonObject cluster_member(const AgentState& state, const ClusterView& view, const Member& member) {
    const Listing listing = list_member(view, state.seen.config, member);
    JsonObject body{{"name", member.name.text()},
                    {"role", text(listing.role)},
                    {"state", text(listing.state)},
                    {"api_url", member.api_url}};
    if (auto host = member.host(); !host.empty()) {
        body["host"] = host;
        body["port"] = member.port();
    }
    if (member.timeline) body["timeline"] = member.timeline->value;
    if (member.pending_restart) {
        body["pending_restart"] = true;
        body["pending_restart_reason"] = as_json(member.pending_restart_reason);
    }
    if (member.scheduled_restart) body["scheduled_restart"] = as_json(*member.scheduled_restart);
    if (!member.tags.all.empty()) body["tags"] = member.tags.all;
    if (member.tls) body["tls"] = *member.tls;
    const auto ailment = health::ailment_in(member);
    if (ailment != health::Ailment::none) body["ailment"] = text(to_string(ailment));
    if (turns_clients_away(ailment)) body["turns_clients_away"] = true;
    if (view.led_by(member.name)) return body;
    add_position(body, "receive_", member.receive_lsn, listing.receive_lag);
    add_position(body, "replay_", member.replay_lsn, listing.replay_lag);
    add_position(body, "", member.xlog_location, listing.lag);
    return body;
}

}  // namespace

JsonObject object_of(const std::map<std::string, std::string>& texts) {
    JsonObject body;
    for (const auto& [name, value] : texts) body[name] = value;
    return body;
}

bool answers(const AgentState& state) {
    return state.seen.pg.running() && state.seen.pg.in_recovery.has_value();
}

std::string_view state_text(const AgentState& state) {
    if (state.published.state == MemberState::running && !answers(state)) return "unknown";
    return to_string(state.published.state);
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

// A steward reports every 15 s at least. What a dead one has said last must not pass for the present.
JsonObject steward_body(const AgentState& state) {
    constexpr Duration kLongestSilence = std::chrono::seconds(40);
    JsonObject duties = state.steward_duties;
    if (state.steward_reported && state.seen.now - *state.steward_reported > kLongestSilence)
        duties["steward"] = JsonObject{{"state", "failing"},
                                       {"text",
                                        "the steward has stopped reporting, so no backups are made and "
                                        "the other duties may be out of date"}};
    return duties;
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
    for (const auto& [topic, sentence] : own_troubles(state))
        shown += fmt::format("{}: {}\n", topic, sentence);
    for (const auto& [name, duty] : steward_body(state))
        if (duty.is_object() && text_in(duty.get_object(), "state") == "failing")
            shown += fmt::format("{}: {}\n", std::string_view(name), text_in(duty.get_object(), "text"));
    // A rollout that waits needs a person, too (platform/rollout/pause.h).
    if (const auto pods = number_in(object_or_empty(state.seen.config.document, "rollout"), "waits_after"))
        shown += fmt::format("rollout: {}\n", pods);
    return fmt::format("{:016x}", hash_of(shown));
}

JsonObject patroni_body(const AgentState& state) {
    JsonObject body{{"state", text(state_text(state))}, {"role", text(to_string(state.published.role))}};
    if (answers(state)) add_server(body, state);
    add_cluster_state(body, state);
    add_health(body, state);
    add_agent(body, state);
    return body;
}

JsonObject cluster_body(const AgentState& state) {
    JsonObject body;
    boost::json::array members;
    const auto& view = state.seen.cluster;
    if (view)
        for (const auto& [name, member] : view->members)
            members.push_back(cluster_member(state, *view, member));
    body["members"] = std::move(members);
    if (state.paused()) body["pause"] = true;
    if (view && view->failover && view->failover->scheduled_at) {
        JsonObject planned{{"at", to_iso(*view->failover->scheduled_at)}};
        if (!view->failover->leader.empty()) planned["from"] = view->failover->leader.text();
        if (!view->failover->candidate.empty()) planned["to"] = view->failover->candidate.text();
        body["scheduled_switchover"] = std::move(planned);
    }
    body["scope"] = state.config.scope;
    return body;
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
