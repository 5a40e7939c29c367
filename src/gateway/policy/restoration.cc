#include "gateway/policy/restoration.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::gateway {
namespace {

using Setting = SessionState::Setting;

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
constexpr auto kGiveMeaning = std::to_array<std::string_view>(
    {"DateStyle", "IntervalStyle", "TimeZone", "array_nulls", "backslash_quote", "bytea_output",
     "client_encoding", "default_text_search_config", "default_transaction_isolation", "extra_float_digits",
     "lc_monetary", "lc_numeric", "lc_time", "search_path", "standard_conforming_strings",
     "timezone_abbreviations", "transform_null_equals", "xmlbinary", "xmloption"});
constexpr const char* kEncoding = "client_encoding";
constexpr const char* kTimeout = "statement_timeout";
constexpr const char* kNoTimeout = "SET statement_timeout = 0";  // a new backend is slow

Obstacle failure(std::string detail) {
    return {api::SessionLoss::restore_failed, std::move(detail)};
}

Obstacle other_value(std::string_view parameter) {
    return failure(fmt::format("parameter \"{}\" would have another value", parameter));
}

// SET takes a list of names as it is shown, but would take a string for a single name.
std::string set_command(const std::string& name, const std::string& value) {
    const bool is_list = name == "search_path" || name == "temp_tablespaces" || name.ends_with("_libraries");
    std::string quote = "$v$";
    while ((value + '$').contains(quote)) quote.insert(1, "v");
    return fmt::format("SET {} TO {}", quote_identifier(name),
                       !is_list                           ? quote + value + quote
                       : value.empty() || value == "\"\"" ? "''"
                                                          : value);
}

// A session follows its server's configuration, as it does after a reload. A value that was carried over
// would hide all later changes, so that is done only where the meaning of statements or results is at stake.
bool follows_server(const std::string& name, const Setting& before, const Setting& after) {
    return before.source == Setting::Source::server && after.source == Setting::Source::server &&
           std::ranges::count(kGiveMeaning, name) == 0;
}

// Only an administrator may set these, and they have no effect on results.
bool is_for_monitoring(const std::string& name, const Setting& before) {
    return before.source != Setting::Source::session &&
           (name.starts_with("log_") || name.starts_with("track_"));
}

}  // namespace

void Restoration::begin(const SessionState& original, const StateQuery& query, Goal goal) {
    const auto settings_of = [](const SessionState& state) {
        return std::tie(state.settings, state.session_user, state.role, state.libraries);
    };
    has_settings_ = has_settings_ && !obstacle_ && missing_statements_ == original_.missing_statements &&
                    settings_of(original) == settings_of(original_);
    if (!has_settings_) original_.statements.clear(), differing_.clear();
    std::map<std::string_view, const Statement*> present;
    for (const Statement& statement : original_.statements) present[statement.name] = &statement;
    std::vector<Statement> added;
    for (const Statement& statement : original.statements)
        if (const auto found = present.find(statement.name);
            found != present.end() && *found->second == statement)
            present.erase(found);
        else
            added.push_back(statement);
    outdated_statements_.clear();
    for (const auto& [name, statement] : present) outdated_statements_.emplace_back(name);
    statements_ = {std::move(added), StatementTrials::Action::prepare};
    original_ = original;
    query_ = query;
    goal_ = goal;
    obstacle_.reset();
    missing_statements_ = original_.missing_statements;
    advance_to(Stage::position);
}

bool Restoration::is_needed(Stage stage) const {
    switch (stage) {
        case Stage::position: return goal_ == Goal::takeover;
        case Stage::own_settings:
        case Stage::all_settings: return !has_settings_;
        case Stage::statements: return !statements_.finished() || !outdated_statements_.empty();
        case Stage::channels: return goal_ == Goal::takeover && !original_.channels.empty();
        case Stage::finished: break;
    }
    return true;
}

void Restoration::advance_to(Stage stage) {
    for (stage_ = obstacle_ ? Stage::finished : stage; !is_needed(stage_);)
        stage_ = static_cast<Stage>(std::to_underlying(stage_) + 1);
}

bool Restoration::has_lost_unlogged_tables() const {
    return !original_.unlogged_epoch.empty() && unlogged_epoch_ != original_.unlogged_epoch;
}

void Restoration::set(Batch& batch, const std::string& name, const std::string& value, bool always) const {
    if (original_.may_call_set_config)
        batch.command(kApplySetting, {name, value, always ? "t" : "f"});
    else
        batch.command(set_command(name, value));
    batch.end_step();
}

// A failure shows in the comparison.
void Restoration::carry_over(Batch& batch, const std::string& name) const {
    const auto found = original_.settings.find(name);
    if (found == original_.settings.end()) return;
    const auto& [value, source] = found->second;
    const bool always = source == Setting::Source::session || differing_.contains(name);
    if (always || source == Setting::Source::custom) set(batch, name, value, always);
}

void Restoration::add_settings(Batch& batch) const {
    carry_over(batch, kEncoding);  // All other values are in this encoding.
    for (const auto& [name, setting] : original_.settings)
        if (name != kEncoding && name != kTimeout) carry_over(batch, name);
    // Last, because the new role may lack the right to change some setting.
    set(batch, "session_authorization", original_.session_user, false);
    set(batch, "role", original_.role, false);
}

void Restoration::restore_timeout(Batch& batch) const {
    carry_over(batch.command("RESET statement_timeout").end_step(), kTimeout);
}

std::optional<Batch> Restoration::next_query() const {
    Batch batch;
    switch (stage_) {
        case Stage::position:
            return batch.begin({"statement_timeout = 0"}).query(kPositionQuery, {original_.position});
        case Stage::own_settings:
        case Stage::all_settings:
            if (is_used_) batch.close("").command("DISCARD ALL").end_step();
            batch.command(kNoTimeout).end_step();
            // If this fails, the library's parameters are undefined until it is used.
            for (const std::string& library : original_.libraries)
                batch.command(kLoadLibrary, {library}).end_step();
            add_settings(batch);
            restore_timeout(batch);
            query_.append_to(batch);
            return batch;
        case Stage::statements:
            for (const std::string& name : outdated_statements_) batch.close(name);
            batch.command(kNoTimeout).end_step();
            if (!statements_.finished()) statements_.append_to(batch);
            restore_timeout(batch);
            return batch.finish();
        case Stage::channels:
            for (const std::string& channel : original_.channels)
                batch.command("LISTEN " + quote_identifier(channel));
            return batch.finish();
        case Stage::finished: break;
    }
    return std::nullopt;
}

void Restoration::take(const Batch& answered) {
    obstacle_ = check(answered);
    advance_to(stage_ == Stage::statements ? stage_ : static_cast<Stage>(std::to_underlying(stage_) + 1));
}

std::optional<Obstacle> Restoration::check(const Batch& answered) {
    if (stage_ == Stage::own_settings || stage_ == Stage::all_settings) return compare_settings(answered);
    if (stage_ == Stage::statements) {
        outdated_statements_.clear();
        if (!statements_.finished()) statements_.take(std::span(answered.steps()).subspan(1));
        return statements_.finished() ? compare_statements() : std::nullopt;
    }
    const Batch::Step& step = answered.steps().front();
    if (step.error) return failure(step.error->message);
    lacks_position_ = step.rows == std::vector<Batch::Row>{{"f"}};
    if (lacks_position_) return failure("the new server lacks commits that the session may have seen");
    return std::nullopt;
}

std::optional<Obstacle> Restoration::compare_settings(const Batch& answered) {
    is_used_ = true;
    const auto copy = StateQuery::read(answered);
    if (!copy) return failure(copy.error().detail.empty() ? "the login has left state" : copy.error().detail);

    // A parameter that only one side has belongs to another version, or to a library that is not loaded.
    for (const auto& [name, setting] : original_.settings) {
        const auto found = copy->settings.find(name);
        const bool exists = found != copy->settings.end();
        const bool is_own = setting.source >= Setting::Source::session;
        if (exists ? found->second.value == setting.value : !is_own) continue;
        if (exists && follows_server(name, setting, found->second)) continue;
        if (stage_ == Stage::own_settings)
            differing_.insert(name);
        else if (!is_for_monitoring(name, setting))
            return other_value(name);
    }
    if (stage_ == Stage::own_settings && !differing_.empty()) return std::nullopt;
    // A custom parameter cannot be undefined again.
    for (const auto& [name, setting] : copy->settings)
        if (setting.source == Setting::Source::custom && !original_.settings.contains(name))
            return other_value(name);
    if (copy->session_user != original_.session_user || copy->role != original_.role)
        return other_value("role");
    unlogged_epoch_ = copy->unlogged_epoch;
    has_settings_ = true;
    return std::nullopt;
}

std::optional<Obstacle> Restoration::compare_statements() {
    for (const Statement& statement : statements_.failed()) {
        if (statement.from_sql) return unrestorable(statement);
        missing_statements_.insert(statement.name);
    }
    std::map<std::string_view, const Statement*> originals;
    for (const Statement& statement : original_.statements) originals[statement.name] = &statement;
    for (const Statement& copy : statements_.valid()) {
        const Statement& statement = *originals.at(copy.name);
        if (copy == statement) continue;
        if (statement.from_sql) return unrestorable(statement);
        // Its table has been altered since it was read.
        if (missing_statements_.insert(statement.name).second) outdated_statements_.push_back(statement.name);
    }
    return std::nullopt;
}

}  // namespace pgherd::gateway
