#include "gateway/policy/statement_trials.h"

#include <utility>

namespace pgherd::gateway {
namespace {

// Rows of a search path that includes other schemas, and of a role to try with it. Tenants have the same
// tables, so a few of them are enough.
constexpr std::string_view kContextsQuery = R"(SELECT (
 SELECT pg_catalog.string_agg(pg_catalog.quote_ident(name), ', ') FROM (SELECT pg_catalog.unnest(pg_catalog.current_schemas(false))
  UNION ALL (SELECT nspname FROM pg_catalog.pg_namespace WHERE nspname !~ '^pg_' ORDER BY oid LIMIT 100)) path (name)), role
FROM (SELECT '' UNION ALL (SELECT pg_catalog.quote_ident(rolname) FROM pg_catalog.pg_roles WHERE oid >= 16384
 AND pg_catalog.pg_has_role(session_user, oid, 'member') ORDER BY oid LIMIT 20)) roles (role))";

}  // namespace

Obstacle unrestorable(const Statement& statement) {
    return {api::SessionLoss::restore_failed,
            fmt::format("prepared statement \"{}\" cannot be prepared again", statement.name)};
}

void StatementTrials::append_to(Batch& batch) const {
    if (contexts_.empty()) return static_cast<void>(batch.query(kContextsQuery));
    for (const Statement& statement : failed_) {
        batch.begin(contexts_.back());
        // The text of a PREPARE is the whole query string that it came in. Parse refuses one with several
        // commands, so no neighboring command is repeated.
        if (action_ == Action::prepare && statement.from_sql) batch.command(statement.text);
        if (action_ == Action::prepare && !statement.from_sql)
            batch.parse(statement.name, statement.text, statement.parameter_types);
        batch.describe(statement.name).finish();
    }
}

void StatementTrials::take(std::span<const Batch::Step> steps) {
    if (contexts_.empty()) {
        knows_contexts_ = true;
        for (const Batch::Row& row : steps.front().rows) {
            if (row.size() != 2) continue;
            Context& context = *contexts_.insert(contexts_.begin(), settings_);
            context.push_back("search_path = " + row[0]);
            if (!row[1].empty()) context.push_back("ROLE " + row[1]);
        }
        return;
    }
    for (Statement& statement : std::exchange(failed_, {})) {
        const Batch::Step& step = steps.front();
        steps = steps.subspan(2);
        if (step.error && step.error->sqlstate == errcode::kLockNotAvailable) timed_out_ = true;
        if (!step.error)
            statement.parameter_types = step.parameter_types, statement.result_types = step.result_types;
        (step.error ? failed_ : valid_).push_back(std::move(statement));
    }
    contexts_.pop_back();
}

}  // namespace pgherd::gateway
