#include "steward/duties/accounts_facts.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::steward {
namespace {

using sql::Table;

bool is_true(const Table& table, std::size_t row, std::string_view column) {
    return table.at(row, column) == "t";
}

Async<void> read_databases(sql::Connection& session, care::ServerSeen& seen, Instant deadline) {
    PGHERD_CO_TRY(
        const Table databases,
        co_await session.query(
            R"(SELECT oid, datname, pg_get_userbyid(datdba) AS owner, NOT datallowconn AND datacl IS NULL AS unfinished,
 has_database_privilege('public', oid, 'CONNECT') AS open_to_all,
 concat(oid, ' ', datdba, ARRAY(SELECT grantee FROM aclexplode(datacl) WHERE privilege_type = 'CREATE' OR grantee = 0 ORDER BY 1)) AS identity,
 pg_encoding_to_char(encoding) AS encoding, datcollate, coalesce(columns ->> 'datlocale', columns ->> 'daticulocale') AS icu_locale,
 CASE WHEN current_setting('track_counts')::boolean THEN
  pg_stat_get_db_tuples_inserted(oid) + pg_stat_get_db_tuples_updated(oid) + pg_stat_get_db_tuples_deleted(oid) END AS writes
 FROM pg_database d, to_json(d) AS columns)",
            deadline));
    for (std::size_t row = 0; row < databases.rows.size(); ++row)
        seen.databases[databases.at(row, "datname")] = {.owner = databases.at(row, "owner"),
                                                        .unfinished = is_true(databases, row, "unfinished"),
                                                        .guests = {},
                                                        .open_to_all = is_true(databases, row, "open_to_all"),
                                                        .identity = databases.at(row, "identity"),
                                                        .writes = databases.at(row, "writes"),
                                                        .oid = databases.at(row, "oid"),
                                                        .encoding = databases.at(row, "encoding"),
                                                        .locale = databases.at(row, "datcollate"),
                                                        .icu_locale = databases.at(row, "icu_locale")};
    PGHERD_CO_TRY(
        const Table guests,
        co_await session.query("SELECT datname, rolname FROM pg_database, aclexplode(datacl) acl JOIN "
                               "pg_roles ON pg_roles.oid = grantee WHERE privilege_type = 'CONNECT' "
                               "AND rolname LIKE 'pgherd\\_%'",
                               deadline));
    for (std::size_t row = 0; row < guests.rows.size(); ++row)
        seen.databases[guests.at(row, "datname")].guests.insert(guests.at(row, "rolname"));
    co_return Status{};
}

Async<void> read_encodings(sql::Connection& session, const care::AccountWishes& wishes,
                           care::ServerSeen& seen, Instant deadline) {
    for (const auto& [name, database] : wishes.databases) {
        if (database.encoding.empty() || seen.encodings.contains(database.encoding)) continue;
        PGHERD_CO_TRY(
            const Table known,
            co_await session.query(
                "SELECT coalesce(nullif(pg_encoding_to_char(pg_char_to_encoding($1::name)), ''), $1) AS name",
                {database.encoding}, deadline));
        seen.encodings[database.encoding] = known.at(0, "name");
    }
    co_return Status{};
}

// Since PostgreSQL 16 whoever creates a role is its member, but has none of its rights.
Async<void> read_roles(sql::Connection& session, care::ServerSeen& seen, Instant deadline) {
    PGHERD_CO_TRY(
        const Table roles,
        co_await session.query(
            "SELECT rolname, rolcanlogin, rolsuper, rolinherit, rolconnlimit, rolpassword FROM pg_authid",
            deadline));
    for (std::size_t row = 0; row < roles.rows.size(); ++row) {
        care::RoleSeen& role = seen.roles[roles.at(row, "rolname")];
        role.login = is_true(roles, row, "rolcanlogin");
        role.superuser = is_true(roles, row, "rolsuper");
        role.inherit = is_true(roles, row, "rolinherit");
        role.connections = static_cast<int>(parse_int(roles.at(row, "rolconnlimit")).value_or(-1));
        role.password = roles.at(row, "rolpassword");
    }
    PGHERD_CO_TRY(
        const Table members,
        co_await session.query(
            fmt::format("SELECT pg_get_userbyid(roleid) AS role, pg_get_userbyid(member) AS member, "
                        "pg_get_userbyid(grantor) = {} AS given, {} AS gives_rights FROM pg_auth_members",
                        quote_literal(care::kGiver),
                        seen.memberships_have_options ? "inherit_option AND set_option" : "true"),
            deadline));
    for (std::size_t row = 0; row < members.rows.size(); ++row) {
        care::RoleSeen& member = seen.roles[members.at(row, "member")];
        const std::string group = members.at(row, "role");
        const bool given = is_true(members, row, "given");
        if (given || is_true(members, row, "gives_rights")) member.member_of.insert(group);
        if (given) member.given.insert(group);
    }
    co_return Status{};
}

// Where the roles that are to be removed have left something.
Async<void> read_traces(sql::Connection& session, const std::set<std::string>& leaving,
                        care::ServerSeen& seen, Instant deadline) {
    std::string names;
    for (const std::string& name : leaving)
        if (seen.roles.contains(name)) names += (names.empty() ? "" : ", ") + quote_literal(name);
    if (names.empty()) co_return Status{};
    PGHERD_CO_TRY(
        const Table traces,
        co_await session.query(
            fmt::format("SELECT DISTINCT rolname, datname FROM pg_shdepend JOIN pg_roles ON refclassid = "
                        "'pg_authid'::regclass AND refobjid = pg_roles.oid JOIN pg_database ON dbid = "
                        "pg_database.oid WHERE rolname IN ({})",
                        names),
            deadline));
    for (std::size_t row = 0; row < traces.rows.size(); ++row)
        seen.roles[traces.at(row, "rolname")].databases.insert(traces.at(row, "datname"));
    co_return Status{};
}

// For queries with the columns number and name.
Async<std::map<std::size_t, std::vector<std::string>>> read_gaps(sql::Connection& session, std::string query,
                                                                 Instant deadline) {
    PGHERD_CO_TRY(const Table table, co_await session.query(std::move(query), deadline));
    std::map<std::size_t, std::vector<std::string>> gaps;
    for (std::size_t row = 0; row < table.rows.size(); ++row)
        gaps[parse_uint(table.at(row, "number")).value_or(0)].push_back(table.at(row, "name"));
    co_return gaps;
}

// PostgreSQL reads the control file of every installed extension for this.
Async<void> read_extensions(sql::Connection& session, care::InsideSeen& seen, Instant deadline) {
    PGHERD_CO_TRY(
        const Table extensions,
        co_await session.query("SELECT name, installed_version IS NOT NULL AS there FROM "
                               "pg_available_extensions UNION SELECT extname, true FROM pg_extension",
                               deadline));
    for (std::size_t row = 0; row < extensions.rows.size(); ++row) {
        seen.available.insert(extensions.at(row, "name"));
        if (is_true(extensions, row, "there")) seen.extensions.insert(extensions.at(row, "name"));
    }
    PGHERD_CO_TRY(const Table rights, co_await session.query(
                                          R"(SELECT name, pg_get_userbyid(datdba) AS owner,
 trusted AND requires IS NULL AND has_database_privilege(datdba, d.oid, 'CREATE') AS trusted,
 name <> 'plpgsql' AND NOT pg_has_role(datdba, extowner, 'USAGE') AND obj_description(e.oid, 'pg_extension') = a.comment AS commented
 FROM pg_available_extensions a JOIN pg_available_extension_versions v USING (name) LEFT JOIN pg_extension e ON extname = name, pg_database d
 WHERE version = default_version AND datname = current_database())",
                                          deadline));
    for (std::size_t row = 0; row < rights.rows.size(); ++row) {
        seen.owner = rights.at(row, "owner");
        if (is_true(rights, row, "trusted")) seen.trusted.insert(rights.at(row, "name"));
        if (is_true(rights, row, "commented")) seen.commented.insert(rights.at(row, "name"));
    }
    co_return Status{};
}

}  // namespace

Async<care::ServerSeen> read_server(sql::Connection& session, const care::AccountWishes& wishes,
                                    Instant deadline) {
    care::ServerSeen seen;
    PGHERD_CO_TRY(
        const Table self,
        co_await session.query(
            "SELECT current_user AS name, current_setting('server_version_num')::int >= 160000 AS options",
            deadline));
    seen.superuser = self.at(0, "name");
    seen.memberships_have_options = is_true(self, 0, "options");
    PGHERD_CO_CHECK(co_await read_databases(session, seen, deadline));
    PGHERD_CO_CHECK(co_await read_encodings(session, wishes, seen, deadline));
    PGHERD_CO_CHECK(co_await read_roles(session, seen, deadline));
    PGHERD_CO_CHECK(co_await read_traces(session, care::leaving(wishes), seen, deadline));
    co_return seen;
}

Async<care::InsideSeen> read_inside(sql::Connection& session, const std::string& database,
                                    const care::Visit& visit, Instant deadline) {
    care::InsideSeen seen;
    if (!visit.wish.extensions.empty()) PGHERD_CO_CHECK(co_await read_extensions(session, seen, deadline));
    PGHERD_CO_TRY(
        const Table schema,
        co_await session.query(
            "SELECT current_setting('server_version_num')::int / 10000 AS version, EXISTS (SELECT FROM "
            "pg_namespace WHERE nspname = 'public' AND nspowner = 10 AND has_schema_privilege('public', oid, "
            "'CREATE')) AND NOT has_database_privilege('public', current_database(), 'CONNECT') AS open, "
            "EXISTS (SELECT FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase WHERE datname = "
            "current_database() AND setrole = 0 AND $1 || '=pending' = ANY (setconfig)) AS awaits_init_sql",
            {std::string(care::kInitSqlPending)}, deadline));
    seen.version = static_cast<int>(parse_int(schema.at(0, "version")).value_or(0));
    seen.public_is_open = is_true(schema, 0, "open");
    seen.awaits_init_sql = is_true(schema, 0, "awaits_init_sql");
    const care::Groups groups = care::groups_of(database);
    PGHERD_CO_TRY(seen.gaps.schemas, co_await read_gaps(session, care::schemas_query(groups), deadline));
    PGHERD_CO_TRY(seen.gaps.creators,
                  co_await read_gaps(session, care::creators_query(groups, visit.shared), deadline));
    PGHERD_CO_TRY(seen.gaps.surplus,
                  co_await read_gaps(session, care::surplus_query(groups, visit.shared), deadline));
    co_return seen;
}

}  // namespace pgherd::steward
