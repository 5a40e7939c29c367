#include "gateway/policy/statement_trials.h"

#include <algorithm>
#include <utility>

namespace pgherd::gateway {
namespace {

constexpr std::size_t kMostTimeouts = 8;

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

// Each statement of a batch may wait for its own lock_timeout.
std::size_t StatementTrials::batch_size() const {
    return settings_.empty() ? untried_.size() : std::min(untried_.size(), kMostTimeouts);
}

void StatementTrials::append_to(Batch& batch) const {
    if (needs_contexts()) return static_cast<void>(batch.query(kContextsQuery));
    for (const Statement& statement : std::span(untried_).last(batch_size())) {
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
    if (needs_contexts()) {
        knows_contexts_ = true;
        for (const Batch::Row& row : steps.front().rows) {
            if (row.size() != 2) continue;
            Context& context = *contexts_.insert(contexts_.begin(), settings_);
            context.push_back("search_path = " + row[0]);
            if (!row[1].empty()) context.push_back("ROLE " + row[1]);
        }
    } else {
        const std::size_t count = batch_size();
        for (Statement& statement : std::span(untried_).last(count)) {
            const Batch::Step& step = steps.front();
            steps = steps.subspan(2);
            if (step.error && step.error->sqlstate == errcode::kLockNotAvailable) timed_out_ = true;
            if (!step.error)
                statement.parameter_types = step.parameter_types, statement.result_types = step.result_types;
            (step.error ? failed_ : valid_).push_back(std::move(statement));
        }
        untried_.resize(untried_.size() - count);
        if (untried_.empty()) contexts_.pop_back();
    }
    if (untried_.empty() && !contexts_.empty() && !timed_out_) untried_.swap(failed_);
}

}  // namespace pgherd::gateway
