#include "gateway/policy/session_state.h"

#include <algorithm>

#include <fmt/format.h>

#include "gateway/protocol/clues.h"
#include "lib/base/text.h"

namespace pgherd::gateway {
namespace {

using api::SessionLoss;

// Rows of kind, name, value and a flag. A kind that is the name of a SessionLoss is an obstacle. The defaults
// of roles and databases are included, because they may have been altered since the session began. A library
// that was loaded on demand shows by its parameters.
constexpr std::string_view kStateQuery = R"(WITH settings AS (
 SELECT name, source, context FROM pg_catalog.pg_show_all_settings() WHERE name !~ '^transaction_(is|re|de)')
SELECT 'setting', name, pg_catalog.current_setting(name), source = 'session' FROM settings
 WHERE source = 'session' OR context = 'user' AND (source IN ('global', 'database', 'user', 'database user')
  OR name IN (SELECT pg_catalog.split_part(pg_catalog.unnest(setconfig), '=', 1) FROM pg_catalog.pg_db_role_setting))
UNION ALL SELECT 'setting', name, pg_catalog.current_setting(name), false
 FROM pg_catalog.unnest($1::pg_catalog.text[]) name WHERE CASE
  WHEN name NOT IN (SELECT pg_catalog.lower(name) FROM settings) THEN pg_catalog.current_setting(name, true) IS NOT NULL END
UNION ALL SELECT 'library', pg_catalog.split_part(name, '.', 1), '', false FROM settings WHERE pg_catalog.strpos(name, '.') > 0
 GROUP BY 2 HAVING pg_catalog.bool_or(context = 'user') AND pg_catalog.bool_and(context IN ('user', 'superuser'))
UNION ALL SELECT 'identity', pg_catalog.current_setting('session_authorization'), pg_catalog.current_setting('role'), false
UNION ALL SELECT 'statement', name, statement, from_sql FROM pg_catalog.pg_prepared_statement()
UNION ALL SELECT 'channel', pg_catalog.pg_listening_channels(), '', false
UNION ALL SELECT 'position', '', CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn()
 ELSE pg_catalog.pg_current_wal_flush_lsn() END::pg_catalog.text, false
UNION ALL SELECT 'advisory_lock', '', '', false WHERE EXISTS (
 SELECT FROM pg_catalog.pg_lock_status() WHERE locktype = 'advisory' AND pid = pg_catalog.pg_backend_pid())
UNION ALL SELECT 'held_cursor', '', '', false WHERE EXISTS (SELECT FROM pg_catalog.pg_cursor() WHERE is_holdable)
UNION ALL SELECT 'temporary_object', '', '', false WHERE EXISTS (
 SELECT FROM pg_catalog.pg_depend WHERE refclassid = '2615' AND refobjid = pg_catalog.pg_my_temp_schema()))";

constexpr std::string_view kPositionQuery =
    "SELECT CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn() "
    "ELSE pg_catalog.pg_current_wal_flush_lsn() END >= $1";
// LOAD needs a superuser, but anybody may have one of the library's functions validated. Objects of initdb's
// scripts and of extensions have OIDs from 12000 on.
constexpr std::string_view kLoadLibrary =
    "SELECT pg_catalog.fmgr_c_validator(oid) FROM pg_catalog.pg_proc "
    "WHERE oid >= 12000 AND probin IN ($1, '$libdir/' || $1) LIMIT 1";
// A custom parameter that was only reset reads as empty. It is reset here too, because its library, once
// loaded, would take an empty string for a value.
constexpr std::string_view kApplySetting =
    "SELECT pg_catalog.set_config($1, CASE WHEN $3 OR $2 <> '' OR "
    "pg_catalog.current_setting($1, true) IS NOT NULL THEN $2 END, false) "
    "WHERE $3 OR pg_catalog.current_setting($1, true) IS DISTINCT FROM $2";

// The steps of a restoration. One step for each statement follows.
enum RestorationStep : std::uint8_t { kPosition, kLibraries, kSettings, kChannels, kFirstStatement };

Obstacle unrestorable(const SessionState::Statement& statement) {
    return {SessionLoss::restore_failed,
            fmt::format("prepared statement \"{}\" cannot be prepared again", statement.name)};
}

}  // namespace

Notice notice_of(const Obstacle& obstacle) {
    return {.sqlstate = std::string(errcode::kAdminShutdown),
            .message = "terminating connection because the session could not be moved to another server",
            .detail = fmt::format("The session {}{}{}.", describe(obstacle.loss),
                                  obstacle.detail.empty() ? "" : ": ", obstacle.detail),
            .hint = "Reconnect to continue."};
}

Batch state_query(const std::set<std::string>& custom_names) {
    return Batch().query(kStateQuery, {array_literal({custom_names.begin(), custom_names.end()})});
}

std::expected<SessionState, Obstacle> read_state(const Batch& answered, const UnnamedStatement& unnamed) {
    const Batch::Step& step = answered.steps().front();
    if (step.error) return std::unexpected(Obstacle{SessionLoss::unreadable_state, step.error->message});
    SessionState state;
    std::vector<SessionState::Setting> identity;
    for (const Batch::Row& row : step.rows) {
        if (row.size() != 4) return std::unexpected(Obstacle{SessionLoss::unreadable_state});
        const std::string &kind = row[0], &name = row[1], &value = row[2];
        const bool flag = row[3] == "t";
        if (const auto loss = api::parse_session_loss(kind)) return std::unexpected(Obstacle{*loss});
        if (kind == "identity") identity = {{"session_authorization", name}, {"role", value}};
        if (kind == "statement" && name != kOwnStatement) state.statements.push_back({name, value, flag});
        if (kind == "library") state.libraries.push_back(name);
        if (kind == "channel") state.channels.push_back(name);
        if (kind == "position") state.position = value;
        // All other values are in this encoding.
        if (kind == "setting")
            state.settings.insert(name == "client_encoding" ? state.settings.begin() : state.settings.end(),
                                  {name, value, flag});
    }
    // Last, because the new role may lack the right to change some setting.
    state.settings.insert(state.settings.end(), identity.begin(), identity.end());
    if (unnamed.state == UnnamedStatement::State::known) state.statements.push_back({"", unnamed.text});
    if (unnamed.state == UnnamedStatement::State::unknown) state.missing_statements.insert("");
    return state;
}

Batch description_query(const SessionState& state) {
    Batch batch;
    for (const SessionState::Statement& statement : state.statements)
        batch.describe(statement.name).end_step();
    return batch;
}

// Describe fails for a statement whose table is gone or has other columns by now. Prepared again, the latter
// would return rows that the client decodes by the old description.
std::optional<Obstacle> read_descriptions(const Batch& answered, SessionState& state) {
    std::vector<SessionState::Statement> valid;
    for (std::size_t at = 0; at < state.statements.size(); ++at) {
        SessionState::Statement& statement = state.statements[at];
        const Batch::Step& step = answered.steps()[at];
        if (statement.from_sql && (step.error || !begins_with_word(statement.text, "prepare")))
            return unrestorable(statement);
        if (step.error) state.missing_statements.insert(statement.name);
        statement.parameter_types = step.parameter_types;
        statement.result_types = step.result_types;
        if (!step.error) valid.push_back(std::move(statement));
    }
    state.statements = std::move(valid);
    return std::nullopt;
}

Batch restoration(const SessionState& state) {
    Batch batch;
    batch.parse("", kPositionQuery).execute("", {state.position}).end_step();
    // If this fails, the library's parameters are undefined until it is used.
    for (const std::string& library : state.libraries) batch.parse("", kLoadLibrary).execute("", {library});
    batch.end_step().parse("", kApplySetting);
    for (const auto& [name, value, own] : state.settings) batch.execute("", {name, value, own ? "t" : "f"});
    batch.end_step();
    for (const std::string& channel : state.channels)
        batch.parse("", "LISTEN " + quote_identifier(channel)).execute("");
    batch.close("").end_step();
    for (const SessionState::Statement& statement : state.statements) {
        // The text of a PREPARE is the whole query string that it came in. Parse refuses one with several
        // commands, so no neighboring command is repeated.
        if (statement.from_sql)
            batch.parse("", statement.text).execute("").close("");
        else
            batch.parse(statement.name, statement.text, statement.parameter_types);
        batch.describe(statement.name).end_step();
    }
    return batch;
}

bool lacks_position(const Batch& answered) {
    return answered.steps()[kPosition].rows == std::vector<Batch::Row>{{"f"}};
}

std::optional<Obstacle> check_restoration(const Batch& answered, SessionState& state) {
    const std::vector<Batch::Step>& steps = answered.steps();
    for (const RestorationStep at : {kPosition, kSettings, kChannels})
        if (steps[at].error) return Obstacle{SessionLoss::restore_failed, steps[at].error->message};
    for (std::size_t at = 0; at < state.statements.size(); ++at) {
        const SessionState::Statement& statement = state.statements[at];
        const Batch::Step& step = steps[kFirstStatement + at];
        if (step.error && !statement.from_sql)
            state.missing_statements.insert(statement.name);
        else if (step.error || step.parameter_types != statement.parameter_types ||
                 step.result_types != statement.result_types)
            return unrestorable(statement);
    }
    return std::nullopt;
}

}  // namespace pgherd::gateway
