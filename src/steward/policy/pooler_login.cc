#include "steward/policy/pooler_login.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

// A role whose password has run out gets none, so that nobody logs in with it.
constexpr std::string_view kBody =
    "SELECT rolname, CASE WHEN rolvaliduntil < now() THEN NULL ELSE rolpassword END"
    " FROM pg_authid WHERE rolname = wanted AND rolcanlogin";

constexpr std::string_view kNoRights =
    "NOSUPERUSER NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS INHERIT";
// The longest for which members may have different passwords. A Secret takes a minute and a half to all pods,
// and a person longer to several machines.
constexpr std::string_view kOverlap = "15 minutes";

}  // namespace

std::string pooler_roles_query(const std::string& group) {
    return fmt::format(
        "SELECT rolname AS name, coalesce(rolpassword, '') AS verifier, rolcanlogin AS can_log_in,"
        " coalesce(rolvaliduntil < 'infinity', false) AS ends, coalesce(rolvaliduntil < now(), false) AS "
        "over,"
        " now() + interval '{}' AS later FROM pg_authid WHERE rolname ~ '^{}(_[0-9]+)?$'",
        kOverlap, group);
}

std::string next_pooler_login(const std::string& group, const std::vector<PoolerRole>& there) {
    for (int number = 1;; ++number) {
        std::string name = fmt::format("{}_{}", group, number);
        if (std::ranges::find(there, name, &PoolerRole::name) == there.end()) return name;
    }
}

std::vector<std::string> pooler_role_statements(const PoolerLoginWish& wish,
                                                const std::vector<PoolerRole>& there) {
    std::vector<std::string> statements;
    const std::string group = quote_identifier(wish.group);
    const auto all = std::ranges::find(there, wish.group, &PoolerRole::name);
    if (all == there.end())
        statements.push_back(fmt::format("CREATE ROLE {} NOLOGIN {}", group, kNoRights));
    else if (all->can_log_in)
        statements.push_back(fmt::format("ALTER ROLE {} NOLOGIN PASSWORD NULL", group));
    if (std::ranges::find(there, wish.login, &PoolerRole::name) == there.end())
        statements.push_back(fmt::format("CREATE ROLE {} LOGIN {} PASSWORD '{}' IN ROLE {}",
                                         quote_identifier(wish.login), kNoRights, wish.verifier, group));
    for (const PoolerRole& role : there) {
        if (role.name == wish.group) continue;
        const std::string name = quote_identifier(role.name);
        if (role.name == wish.login) {
            if (role.ends) statements.push_back(fmt::format("ALTER ROLE {} VALID UNTIL 'infinity'", name));
        } else if (role.over) {
            statements.push_back("DROP ROLE " + name);
        } else if (!role.ends) {
            statements.push_back(fmt::format("ALTER ROLE {} VALID UNTIL '{}'", name, wish.later));
        }
    }
    return statements;
}

std::string pooler_function_query(const std::string& role) {
    return fmt::format(
        "SELECT EXISTS (SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace"
        " JOIN pg_roles owner ON owner.oid = p.proowner"
        " WHERE n.nspname = 'pgherd' AND p.proname = 'login' AND p.prosrc = $body${}$body$"
        " AND owner.rolname = current_user AND has_schema_privilege('{}', n.oid, 'USAGE')"
        " AND has_function_privilege('{}', p.oid, 'EXECUTE'))"
        " AND has_database_privilege('{}', current_database(), 'CONNECT') AS there",
        kBody, role, role, role);
}

std::string pooler_function_statements(const std::string& role, const std::string& database) {
    const std::string name = quote_identifier(role);
    return fmt::format(
        "BEGIN;"
        " CREATE SCHEMA IF NOT EXISTS pgherd; ALTER SCHEMA pgherd OWNER TO CURRENT_USER;"
        " DROP FUNCTION IF EXISTS pgherd.login(text);"
        " CREATE FUNCTION pgherd.login(wanted text) RETURNS TABLE (name name, password text)"
        " LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $body${}$body$;"
        " REVOKE ALL ON FUNCTION pgherd.login(text) FROM PUBLIC;"
        " GRANT USAGE ON SCHEMA pgherd TO {}; GRANT EXECUTE ON FUNCTION pgherd.login(text) TO {};"
        " GRANT CONNECT ON DATABASE {} TO {};"
        " COMMIT",
        kBody, name, name, quote_identifier(database), name);
}

}  // namespace pgherd::care
