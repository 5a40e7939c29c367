#include "gateway/policy/session_state.h"

#include <utility>

#include "lib/base/text.h"

namespace pgherd::gateway {
namespace {

using api::SessionLoss;
using Source = SessionState::Setting::Source;

// Rows of kind, name, value and a detail. A kind that is the name of a SessionLoss is an obstacle. A library
// that was loaded on demand shows by its parameters. A promotion changes the timeline, and a crash resets the
// statistics; both empty the unlogged tables. Function 2078 is set_config(), and class 2615 is pg_namespace.
constexpr std::string_view kStateQuery = R"(WITH settings AS (
 SELECT name, setting, source, context FROM pg_catalog.pg_show_all_settings() 
 WHERE name !~ '^(transaction_(is|re|de)|statement_timeout)' AND (name !~ '^tcp_keepalives' OR source = 'session'))
SELECT 'setting', name, setting, source FROM settings WHERE context IN ('user', 'superuser')
UNION ALL SELECT 'setting', name, pg_catalog.current_setting(name), 'custom' FROM (SELECT pg_catalog.unnest($1::pg_catalog.text[])
 UNION SELECT pg_catalog.convert_from(pg_catalog.decode(pg_catalog.unnest($2::pg_catalog.text[]), 'base64'), 'SQL_ASCII')
 UNION SELECT name FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) item, pg_catalog.lower(pg_catalog.split_part(item, '=', 1)) name
  WHERE pg_catalog.strpos(name, '.') > 0 AND pg_catalog.split_part(name, '.', 1) NOT IN (SELECT pg_catalog.split_part(name, '.', 1) FROM settings)
) custom (name)
 WHERE CASE WHEN name NOT IN (SELECT pg_catalog.lower(name) FROM settings) THEN pg_catalog.current_setting(name, true) IS NOT NULL END
UNION ALL SELECT 'library', pg_catalog.split_part(name, '.', 1), '', '' FROM settings WHERE pg_catalog.strpos(name, '.') > 0
 GROUP BY 2 HAVING pg_catalog.bool_or(context = 'user') AND pg_catalog.bool_and(context IN ('user', 'superuser'))
UNION ALL SELECT 'identity', pg_catalog.current_setting('session_authorization'), pg_catalog.current_setting('role'),
 (pg_catalog.has_function_privilege(session_user, 2078, 'execute') AND pg_catalog.has_function_privilege(2078, 'execute'))::pg_catalog.text
UNION ALL SELECT 'statement', name, statement, from_sql::pg_catalog.text FROM pg_catalog.pg_prepared_statement()
UNION ALL SELECT 'channel', pg_catalog.pg_listening_channels(), '', ''
UNION ALL SELECT 'position', '', CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn()
 ELSE pg_catalog.pg_current_wal_flush_lsn() END::pg_catalog.text, ''
UNION ALL SELECT 'epoch', pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn()), 8),
 EXTRACT(epoch FROM pg_catalog.pg_stat_get_bgwriter_stat_reset_time())::pg_catalog.text, '' WHERE $3 AND NOT pg_catalog.pg_is_in_recovery()
UNION ALL SELECT 'advisory_lock', '', '', '' WHERE EXISTS (
 SELECT FROM pg_catalog.pg_lock_status() WHERE locktype = 'advisory' AND pid = pg_catalog.pg_backend_pid())
UNION ALL SELECT 'held_cursor', '', '', '' WHERE EXISTS (SELECT FROM pg_catalog.pg_cursor() WHERE is_holdable)
UNION ALL SELECT 'temporary_object', '', '', '' WHERE EXISTS (
 SELECT FROM pg_catalog.pg_depend WHERE refclassid = '2615' AND refobjid = pg_catalog.pg_my_temp_schema()
 UNION ALL SELECT FROM pg_catalog.pg_get_replication_slots() WHERE temporary AND active_pid = pg_catalog.pg_backend_pid()))";

constexpr std::string_view kTimeoutQuery =
    "SELECT 'setting', name, setting, source FROM pg_catalog.pg_show_all_settings() WHERE name = "
    "'statement_timeout'";

Source source_of(std::string_view name) {
    if (name == "session") return Source::session;
    if (name == "custom") return Source::custom;
    const bool by_login =
        name == "global" || name == "client" || name.starts_with("database") || name == "user";
    return by_login ? Source::login : Source::server;
}

}  // namespace

StateQuery::StateQuery(const StoredCode& code, const Clues& session) {
    std::vector<std::string> stored_names;
    for (const std::string& name : code.names()) stored_names.push_back(base64_encode(name));
    parameters_ = {array_literal({session.names.begin(), session.names.end()}), array_literal(stored_names),
                   code.unlogged_words() ? "t" : "f"};
}

// The session's own timeout may be too short for a server that is busy with many moves.
void StateQuery::append_to(Batch& batch) const {
    batch.command(kTimeoutQuery).begin({"statement_timeout = 0"}).query(kStateQuery, parameters_);
}

std::expected<SessionState, Obstacle> StateQuery::read(const Batch& answered) {
    const Batch::Step& step = answered.steps().end()[-2];
    if (step.error) return std::unexpected(Obstacle{SessionLoss::unreadable_state, step.error->message});
    SessionState state;
    for (const Batch::Row& row : step.rows) {
        if (row.size() != 4) return std::unexpected(Obstacle{SessionLoss::unreadable_state});
        const std::string &kind = row[0], &name = row[1], &value = row[2], &detail = row[3];
        if (kind == "setting") {
            state.settings[name] = {value, source_of(detail)};
            continue;
        }
        if (const auto loss = api::parse_session_loss(kind)) return std::unexpected(Obstacle{*loss});
        if (kind == "identity")
            state.session_user = name, state.role = value, state.may_call_set_config = detail == "true";
        if (kind == "statement" && name != kOwnStatement)
            state.statements.push_back({name, value, detail == "true"});
        if (kind == "library") state.libraries.push_back(name);
        if (kind == "channel") state.channels.insert(name);
        if (kind == "position") state.position = value;
        if (kind == "epoch") state.unlogged_epoch = name + ' ' + value;
    }
    return state;
}

StatementTrials begin_descriptions(SessionState& state, const UnnamedStatement& unnamed,
                                   std::vector<std::string> settings) {
    if (unnamed.state == UnnamedStatement::State::known) state.statements.push_back({"", unnamed.text});
    if (unnamed.state == UnnamedStatement::State::unknown) state.missing_statements.insert("");
    return {std::exchange(state.statements, {}), StatementTrials::Action::describe, std::move(settings)};
}

std::optional<Obstacle> take_descriptions(SessionState& state, const StatementTrials& finished) {
    if (finished.has_timed_out())
        return Obstacle{SessionLoss::unreadable_state, "a table of a prepared statement is locked"};
    for (const Statement& statement : finished.failed()) {
        if (statement.from_sql) return unrestorable(statement);
        state.missing_statements.insert(statement.name);
    }
    state.statements = finished.valid();
    for (const Statement& statement : state.statements)
        if (statement.from_sql && !begins_with_word(statement.text, "prepare"))
            return unrestorable(statement);
    return std::nullopt;
}

}  // namespace pgherd::gateway
