#include "gateway/policy/stored_code.h"

#include <fmt/format.h>

namespace pgherd::gateway {
namespace {

// Rows of a function's OID (empty for other objects), a description and a text. Objects from 16384 on are the
// users'. Languages 12 and 13 are `internal` and `c`, and function 2078 is set_config().
constexpr std::string_view kBodiesQuery = R"(SELECT * FROM (
 SELECT oid, proname::pg_catalog.text, pg_catalog.concat('SET ' || pg_catalog.array_to_string(proconfig, ';SET ') || ';',
  pg_catalog.pg_get_expr(proargdefaults, 0) || ';', CASE WHEN prosqlbody IS NULL THEN prosrc ELSE pg_catalog.pg_get_function_sqlbody(oid) END)
  FROM pg_catalog.pg_proc WHERE oid >= 16384 AND prolang NOT IN (12, 13)
 UNION ALL SELECT NULL, 'policy ' || polname, pg_catalog.concat(pg_catalog.pg_get_expr(polqual, polrelid), ';',
  pg_catalog.pg_get_expr(polwithcheck, polrelid)) FROM pg_catalog.pg_policy
 UNION ALL SELECT NULL, 'a rule or view', pg_catalog.pg_get_ruledef(oid) FROM pg_catalog.pg_rewrite
  WHERE oid >= 16384 AND ev_action::pg_catalog.text LIKE '%:funcid 2078 %'
 UNION ALL SELECT NULL, 'a column default', pg_catalog.pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef
  WHERE adbin::pg_catalog.text LIKE '%:funcid 2078 %'
 UNION ALL SELECT NULL, 'constraint ' || conname, pg_catalog.pg_get_constraintdef(oid) FROM pg_catalog.pg_constraint
  WHERE conbin::pg_catalog.text LIKE '%:funcid 2078 %'
) code (oid, name, body) WHERE body ~* 'set|dblink_connect|pg_backup_start|pg_start_backup|pgv_')";

// Rows of a function's name, and whether anything but a function depends on it. Class 1255 is pg_proc.
constexpr std::string_view kCallersQuery = R"(WITH RECURSIVE suspects AS (
 SELECT oid, proname FROM pg_catalog.pg_proc WHERE oid = ANY ($1)
 UNION SELECT caller.oid, caller.proname FROM suspects, pg_catalog.pg_proc caller WHERE caller.oid >= 16384
  AND (pg_catalog.strpos(pg_catalog.lower(prosrc), pg_catalog.lower(suspects.proname)) > 0 OR caller.oid IN (
   SELECT objid FROM pg_catalog.pg_depend WHERE refclassid = 1255 AND refobjid = suspects.oid AND classid = 1255)))
SELECT proname, EXISTS (
 SELECT FROM pg_catalog.pg_depend WHERE refclassid = 1255 AND refobjid = suspects.oid AND classid <> 1255) FROM suspects)";

// This must be shorter than kReadBackTime in session_move.cc, after which the gateway closes the connection.
constexpr const char* kTimeout = "8s";

std::string through_function(const std::string& name) {
    return fmt::format("see function \"{}\"", name);
}

}  // namespace

Batch StoredCode::bodies_query() {
    return Batch().with_timeout(kTimeout).query(kBodiesQuery);
}

std::expected<void, Obstacle> StoredCode::read_bodies(const Batch& answered) {
    const Batch::Step& step = answered.steps().front();
    if (step.error) return std::unexpected(Obstacle{api::SessionLoss::unreadable_state, step.error->message});
    for (const Batch::Row& row : step.rows) {
        if (row.size() != 3) continue;
        Clues clues;
        SqlScanner(clues, false).scan(row[2], true);
        names_.merge(clues.names);
        if (!clues.computed_name && !clues.unreadable_state) continue;
        if (clues.computed_name) loss_ = api::SessionLoss::computed_setting;
        if (row[0].empty())
            for_all_ = {loss_, "see " + row[1]};
        else
            suspects_.push_back(row[0]);
    }
    return {};
}

std::optional<Batch> StoredCode::callers_query() const {
    if (suspects_.empty() || for_all_) return std::nullopt;
    return Batch().with_timeout(kTimeout).query(kCallersQuery, {array_literal(suspects_)});
}

std::expected<void, Obstacle> StoredCode::read_callers(const Batch& answered) {
    const Batch::Step& step = answered.steps().front();
    if (step.error) return std::unexpected(Obstacle{api::SessionLoss::unreadable_state, step.error->message});
    for (const Batch::Row& row : step.rows) {
        if (row.size() != 2) continue;
        callers_.push_back(row[0]);
        if (row[1] == "t") for_all_ = {loss_, through_function(row[0])};
    }
    return {};
}

std::optional<Obstacle> StoredCode::obstacle_for(const Clues& session) const {
    if (session.computed_name) return Obstacle{api::SessionLoss::computed_setting};
    if (session.unreadable_state) return Obstacle{api::SessionLoss::unreadable_state};
    for (const std::string& function : callers_)
        if (session.may_have_called(function)) return Obstacle{loss_, through_function(function)};
    return for_all_;
}

std::set<std::string> StoredCode::names_for(const Clues& session) const {
    std::set<std::string> names = names_;
    names.insert(session.names.begin(), session.names.end());
    return names;
}

}  // namespace pgherd::gateway
