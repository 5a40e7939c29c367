#include "steward/policy/pooler_login.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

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
        if (!std::ranges::contains(there, name, &PoolerRole::name)) return name;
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
    if (!std::ranges::contains(there, wish.login, &PoolerRole::name))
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

// keep_login() takes `role` and the preloaded libraries away, so these two are not set.
std::string pooler_rights_query(const std::string& group, const std::string& login,
                                std::string_view pinned_options) {
    return fmt::format(
        R"(SELECT format('GRANT SELECT ON pg_authid TO %I', {0}) AS statement WHERE NOT has_table_privilege({0}, 'pg_authid', 'SELECT')
UNION ALL SELECT format('GRANT SELECT ON pg_hba_file_rules TO %I', {0}) WHERE NOT has_table_privilege({0}, 'pg_hba_file_rules', 'SELECT')
UNION ALL SELECT format('GRANT EXECUTE ON FUNCTION pg_hba_file_rules() TO %I', {0})
 WHERE NOT has_function_privilege({0}, 'pg_hba_file_rules()', 'EXECUTE')
UNION ALL SELECT format('GRANT CONNECT ON DATABASE postgres TO %I', {0}) WHERE NOT has_database_privilege({0}, 'postgres', 'CONNECT')
UNION ALL SELECT format('ALTER ROLE %I SET %s = %L', rolname, split_part(pinned, '=', 1), split_part(pinned, '=', 2))
 FROM pg_roles, string_to_table(replace(' ' || {2}, '\', ''), ' -c ') pinned
 WHERE rolname = {1} AND pinned !~ '^($|role=|local_preload_libraries=)' AND pinned <> ALL (coalesce(rolconfig, '{{}}')))",
        quote_literal(group), quote_literal(login), quote_literal(pinned_options));
}

std::string lookup_query() {
    return "SELECT NOT has_table_privilege('pg_authid', 'SELECT') AND to_regnamespace('pgherd') IS NOT NULL "
           "AS by_function";
}

std::string password_query(Lookup lookup) {
    if (lookup == Lookup::function) return "SELECT name, password FROM pgherd.login($1)";
    return "SELECT rolname AS name, CASE WHEN rolvaliduntil < now() THEN NULL ELSE rolpassword END AS "
           "password FROM pg_catalog.pg_authid WHERE rolname = $1 AND rolcanlogin";
}

std::string passwords_query(Lookup lookup) {
    if (lookup == Lookup::function)
        return "SELECT name, password FROM pg_roles, pgherd.login(rolname) WHERE password IS NOT NULL ORDER "
               "BY name";
    return "SELECT rolname AS name, rolpassword AS password FROM pg_authid WHERE rolcanlogin AND rolpassword "
           "IS NOT NULL AND coalesce(rolvaliduntil >= now(), true) ORDER BY name";
}

std::string passwords_digest_query(Lookup lookup) {
    return fmt::format("SELECT sum(hashtextextended(name || password, 0)) AS digest FROM ({}) passwords",
                       passwords_query(lookup));
}

// All databases share pg_shdepend, so this takes no session in any of them. A restore without privileges
// leaves no trace there, but the database keeps its grant of CONNECT.
std::string databases_with_function_query(const std::string& group) {
    return fmt::format(
        "SELECT datname FROM pg_database d, to_regrole({}) pooler WHERE datallowconn AND CASE WHEN datname = "
        "'postgres' THEN to_regprocedure('pgherd.login(text)') IS NOT NULL ELSE EXISTS (SELECT FROM "
        "aclexplode(datacl) WHERE grantee = pooler) OR d.oid IN (SELECT dbid FROM pg_shdepend WHERE "
        "refclassid = 'pg_authid'::regclass AND refobjid = pooler AND classid = 'pg_proc'::regclass) END",
        quote_literal(group));
}

// The schema stays if somebody has put something else into it.
std::string function_removal(const std::string& group, const std::string& database) {
    const std::string name = quote_identifier(group);
    std::string sql = fmt::format(
        "DO $$ BEGIN IF to_regprocedure('pgherd.login(text)') IS NULL THEN RETURN; END IF;"
        " DROP FUNCTION pgherd.login(text); REVOKE ALL ON SCHEMA pgherd FROM {};"
        " BEGIN DROP SCHEMA pgherd; EXCEPTION WHEN dependent_objects_still_exist THEN END; END $$",
        name);
    if (database != "postgres")
        sql += fmt::format("; REVOKE CONNECT ON DATABASE {} FROM {}", quote_identifier(database), name);
    return sql;
}

}  // namespace pgherd::care
