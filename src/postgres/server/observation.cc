#include "postgres/server/observation.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/json.h"
#include "postgres/config/archive.h"
#include "postgres/server/own_accounts.h"

namespace pgherd::postgres {

namespace {

// The fields of a row that the server has given as JSON. One that is missing or null reads as empty.
std::string text_of(const Json& object, std::string_view key) {
    const Json* value = object.is_object() ? object.get_object().if_contains(key) : nullptr;
    if (!value || value->is_null()) return {};
    if (value->is_string()) return std::string(value->get_string());
    return boost::json::serialize(*value);
}

bool flag_of(const Json& object, std::string_view key) {
    return text_of(object, key) == "true";
}

std::int64_t number_of(const Json& object, std::string_view key) {
    return parse_int(text_of(object, key)).value_or(0);
}

Lsn lsn_of(const Json& object, std::string_view key) {
    return parse_lsn(text_of(object, key)).value_or(Lsn{});
}

std::optional<Lsn> optional_lsn(const Json& object, std::string_view key) {
    const auto lsn = parse_lsn(text_of(object, key));
    return lsn ? std::optional(*lsn) : std::nullopt;
}

std::optional<WallTime> time_of(const Json& object, std::string_view key) {
    const Json* value = object.get_object().if_contains(key);
    if (!value || !value->is_number()) return std::nullopt;
    return WallTime(
        std::chrono::microseconds(static_cast<std::int64_t>(value->to_number<double>() * 1e6 + 0.5)));
}

template <class Each>
void for_each(const Json& object, std::string_view key, Each each) {
    const Json* value = object.get_object().if_contains(key);
    if (!value || !value->is_array()) return;
    for (const auto& element : value->get_array()) each(element);
}

std::map<std::string, std::string> map_of(const Json& object, std::string_view key) {
    std::map<std::string, std::string> result;
    const Json* value = object.get_object().if_contains(key);
    if (value && value->is_object())
        for (const auto& [name, unused] : value->get_object())
            result[std::string(name)] = text_of(*value, name);
    return result;
}

ReplicationRow replication_row(const Json& row) {
    return {.usename = text_of(row, "usename"),
            .application_name = text_of(row, "application_name"),
            .client_addr = text_of(row, "client_addr"),
            .state = text_of(row, "state"),
            .sync_state = text_of(row, "sync_state"),
            .sync_priority = static_cast<int>(number_of(row, "sync_priority")),
            .write_lsn = lsn_of(row, "write_lsn"),
            .flush_lsn = lsn_of(row, "flush_lsn"),
            .replay_lsn = lsn_of(row, "replay_lsn")};
}

SlotState slot_state(const Json& row) {
    return {.name = text_of(row, "slot_name"),
            .logical = text_of(row, "slot_type") == "logical",
            .database = text_of(row, "database"),
            .plugin = text_of(row, "plugin"),
            .active = flag_of(row, "active"),
            .failover = flag_of(row, "failover"),
            .synced = flag_of(row, "synced"),
            .two_phase = flag_of(row, "two_phase"),
            .restart_lsn = optional_lsn(row, "restart_lsn"),
            .confirmed_flush_lsn = optional_lsn(row, "confirmed_flush_lsn"),
            .lost = text_of(row, "wal_status") == "lost" || flag_of(row, "conflicting") ||
                    !text_of(row, "invalidation_reason").empty(),
            .holds_rows = !text_of(row, "xmin").empty()};
}

void read_standby(const Json& document, PostgresState& state) {
    state.received = lsn_of(document, "received");
    state.replayed = lsn_of(document, "replayed");
    state.position = std::max(state.received, state.replayed);
    state.reads_own_wal = !flag_of(document, "has_read_own");
    state.replayed_timestamp = time_of(document, "replayed_at");
    state.replay_paused = flag_of(document, "paused");
    const Json* receiver = document.get_object().if_contains("receiver");
    if (!receiver || !receiver->is_object()) return;
    state.receiver =
        ReceiverState{.streaming = text_of(*receiver, "status") == "streaming",
                      .sender_host = text_of(*receiver, "sender_host"),
                      .sender_port = static_cast<std::uint16_t>(number_of(*receiver, "sender_port")),
                      .timeline = {static_cast<std::uint32_t>(number_of(*receiver, "received_tli"))},
                      .latest_end = lsn_of(*receiver, "latest_end_lsn")};
    if (state.receiver->streaming) state.timeline = state.receiver->timeline;
}

void read_primary(const Json& document, PostgresState& state) {
    state.position = lsn_of(document, "flushed");
    const Json& checkpoint = document.at("checkpoint");
    state.checkpoint = {{static_cast<std::uint32_t>(number_of(checkpoint, "timeline_id"))},
                        lsn_of(checkpoint, "redo_lsn")};
    state.flush_awaited = flag_of(document, "flush_awaited");
    const std::string file =
        text_of(document, "wal_file");  // timeline, log and segment, eight hexadecimal digits each
    state.timeline = {static_cast<std::uint32_t>(std::strtoul(file.substr(0, 8).c_str(), nullptr, 16))};
}

}  // namespace

// `has_read_own`: a standby has replayed all WAL that it has. Only then does it wait for more, or receive
// any. The subquery is evaluated first, so the positions beside it are complete if it is true.
std::string_view observation_query() {
    static const std::string query = fmt::format(R"(SELECT json_build_object(
 'version', current_setting('server_version_num')::int,
 'in_recovery', r.standby,
 'started', extract(epoch FROM pg_postmaster_start_time()),
 'sessions_since', (SELECT extract(epoch FROM min(backend_start)) FROM pg_stat_activity WHERE backend_type = 'checkpointer'),
 'system_id', (SELECT system_identifier::text FROM pg_control_system()),
 'flushed', CASE WHEN NOT r.standby THEN pg_current_wal_flush_lsn() END,
 'checkpoint', CASE WHEN NOT r.standby THEN (SELECT to_json(c) FROM (SELECT redo_lsn, timeline_id FROM pg_control_checkpoint()) c) END,
 'flush_awaited', NOT r.standby AND EXISTS (SELECT FROM pg_stat_activity WHERE lower(wait_event) IN
  ('walsync', 'walwrite', 'walinitsync', 'walinitwrite')),
 'wal_file', CASE WHEN NOT r.standby THEN pg_walfile_name(pg_current_wal_insert_lsn()) END,
 'received', CASE WHEN r.standby THEN pg_last_wal_receive_lsn() END,
 'replayed', CASE WHEN r.standby THEN pg_last_wal_replay_lsn() END,
 'has_read_own', r.has_read_own,
 'replayed_at', CASE WHEN r.standby THEN extract(epoch FROM pg_last_xact_replay_timestamp()) END,
 'paused', CASE WHEN r.standby THEN pg_is_wal_replay_paused() END,
 'receiver', CASE WHEN r.standby THEN (SELECT to_json(w) FROM (SELECT pid, status, sender_host, sender_port, received_tli,
  latest_end_lsn FROM pg_stat_wal_receiver) w) END,
 'replication', (SELECT json_agg(s) FROM (SELECT usename, application_name, client_addr, state, sync_state, sync_priority,
  write_lsn, flush_lsn, replay_lsn FROM pg_stat_replication WHERE application_name <> 'pgherd') s),
 'standbys', (SELECT json_agg(s) FROM (SELECT pid, r.usename, r.application_name FROM pg_stat_replication r
  JOIN pg_stat_activity a USING (pid) WHERE a.datid IS NULL AND r.state IN ('catchup', 'streaming')) s),
 'startup', CASE WHEN r.standby THEN (SELECT to_json(s) FROM (SELECT pid, wait_event_type, wait_event FROM pg_stat_activity
  WHERE backend_type = 'startup') s) END,
 'used_up', (SELECT json_build_object('senders', count(*) FILTER (WHERE backend_type = 'walsender') >= current_setting('max_wal_senders')::int,
  'connections', count(*) FILTER (WHERE backend_type = 'client backend') >= current_setting('max_connections')::int
   - current_setting('superuser_reserved_connections')::int - coalesce(current_setting('reserved_connections', true)::int, 0))
  FROM pg_stat_activity),
 'cleanup_command', current_setting('archive_cleanup_command') <> '',
 'opt_out', EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) setting
  WHERE setting ~* '^synchronous_commit=(off|local|false|no|0)$'),
 'slots', (SELECT json_agg(s) FROM pg_replication_slots s),
 'accounts', {accounts},
 'workers', (SELECT json_agg(pid) FROM pg_stat_activity WHERE (datid IS NOT NULL OR backend_type IN ('checkpointer', 'walwriter'))
  AND pid <> pg_backend_pid()),
 'synchronous_standby_names', current_setting('synchronous_standby_names'),
 'apply_delay', current_setting('recovery_min_apply_delay'),
 'primary_conninfo', current_setting('primary_conninfo'),
 'primary_slot_name', current_setting('primary_slot_name'),
 'ssl', current_setting('ssl')::boolean,
 'loaded', extract(epoch FROM pg_conf_load_time()),
 'restore_command', current_setting('restore_command'),
 'pending', (SELECT json_object_agg(name, current_setting(name)) FROM pg_settings WHERE pending_restart),
 'settings', (SELECT json_object_agg(name, current_setting(name)) FROM unnest(ARRAY[
  'max_connections','max_wal_senders','max_replication_slots','max_worker_processes','max_prepared_transactions','max_locks_per_transaction',
  'wal_level','track_commit_timestamp','wal_log_hints','hot_standby','listen_addresses','port','cluster_name']) name))
 FROM (SELECT pg_is_in_recovery() AS standby, pg_last_wal_receive_lsn() IS NOT NULL OR EXISTS (SELECT FROM pg_stat_activity
  WHERE backend_type = 'startup' AND wait_event IN ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval')) AS has_read_own) r)",
                                                 fmt::arg("accounts", OwnAccounts::column()));
    return query;
}

namespace {

void read_processes(const Json& document, ServerFacts& facts, PostgresState& state) {
    const auto process = [](const Json& row) { return static_cast<pid_t>(number_of(row, "pid")); };
    const Json& startup = document.at("startup");
    facts.startup = {process(startup), text_of(startup, "wait_event_type"), text_of(startup, "wait_event")};
    for_each(document, "standbys", [&](const Json& row) {
        facts.standbys.push_back({process(row), text_of(row, "usename"), text_of(row, "application_name")});
    });
    facts.has_cleanup_command = flag_of(document, "cleanup_command");
    facts.some_opt_out = flag_of(document, "opt_out");
    facts.senders_used_up = flag_of(document.at("used_up"), "senders");
    if (flag_of(document.at("used_up"), "connections")) state.logins = Logins::used_up;
}

}  // namespace

Result<ServerFacts> read_observation(std::string_view text, PostgresState& state) {
    boost::system::error_code error;
    const Json document = boost::json::parse({text.data(), text.size()}, error);
    if (error || !document.is_object())
        return fail(fmt::format("cannot parse the status reported by PostgreSQL: {}", error.message()));
    state.in_recovery = flag_of(document, "in_recovery");
    state.server_version = static_cast<int>(number_of(document, "version"));
    if (const auto id = parse_uint(text_of(document, "system_id"))) state.system_id = SystemId(*id);
    state.postmaster_start_time = time_of(document, "started");
    state.sessions_since = time_of(document, "sessions_since");
    if (*state.in_recovery)
        read_standby(document, state);
    else
        read_primary(document, state);
    for_each(document, "replication",
             [&](const Json& row) { state.replication.push_back(replication_row(row)); });
    for_each(document, "slots", [&](const Json& row) { state.slots.push_back(slot_state(row)); });
    state.synchronous_standby_names = text_of(document, "synchronous_standby_names");
    state.primary_conninfo = text_of(document, "primary_conninfo");
    state.primary_slot_name = text_of(document, "primary_slot_name");
    state.apply_delay = text_of(document, "apply_delay");
    state.offers_tls = flag_of(document, "ssl");
    ServerFacts facts{.restore_command = text_of(document, "restore_command"),
                      .pending = map_of(document, "pending"),
                      .settings = map_of(document, "settings"),
                      .loaded = time_of(document, "loaded"),
                      .workers = {}};
    facts.accounts = text_of(document, "accounts");
    read_processes(document, facts, state);
    for_each(document, "workers", [&](const Json& pid) {
        facts.workers.push_back(static_cast<pid_t>(pid.to_number<std::int64_t>()));
    });
    if (state.receiver) facts.receiver = static_cast<pid_t>(number_of(document.at("receiver"), "pid"));
    // Every standby beside a steward has pgherd's own command, which seldom fetches anything.
    state.in_archive_recovery = *state.in_recovery && !state.streaming() && !facts.restore_command.empty() &&
                                !is_fetch_command(facts.restore_command);
    return facts;
}

}  // namespace pgherd::postgres
