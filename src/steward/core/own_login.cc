#include "steward/core/own_login.h"

namespace pgherd::steward {
namespace {

// Gives the statements that are missing. Since PostgreSQL 16 a membership inherits if the role did when it
// was granted, so it is granted anew.
constexpr const char* kLoginRemedies = R"(
SELECT format('ALTER ROLE %I LOGIN CONNECTION LIMIT -1', rolname) AS statement FROM pg_roles
 WHERE rolname = $1::name AND (NOT rolcanlogin OR rolconnlimit >= 0)
UNION ALL SELECT format('ALTER ROLE %1$I INHERIT; REVOKE %2$I FROM %1$I; GRANT %2$I TO %1$I', $1::name, $2::name)
 WHERE NOT pg_has_role($1::name, $2::name, 'USAGE')
UNION ALL SELECT format('ALTER ROLE %I%s RESET %I', rolname, ' IN DATABASE ' || quote_ident(datname), name)
 FROM pg_db_role_setting JOIN pg_roles ON pg_roles.oid = setrole LEFT JOIN pg_database ON pg_database.oid = setdatabase,
  unnest(setconfig) setting, split_part(setting, '=', 1) name
 WHERE rolname = $1::name AND name IN ('role', 'session_preload_libraries', 'local_preload_libraries'))";

}  // namespace

Async<void> keep_login(sql::Connection& session, Log& log, std::string role, std::string group,
                       Instant deadline) {
    PGHERD_CO_TRY(const sql::Table missing, co_await session.query(kLoginRemedies, {role, group}, deadline));
    for (std::size_t row = 0; row < missing.rows.size(); ++row) {
        const std::string statement = missing.at(row, "statement");
        PGHERD_CO_CHECK(co_await session.query(statement, deadline));
        log.warning("account-put-right", "reverted a manual change to pgherd's own role: " + statement);
    }
    co_return Status{};
}

}  // namespace pgherd::steward
