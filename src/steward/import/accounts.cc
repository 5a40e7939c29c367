#include "steward/import/accounts.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import/catalog.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr const char* kSourceRoles = R"(
SELECT rolname, rolcanlogin, rolname = session_user AS imports, shobj_description(oid, 'pg_authid') AS comment,
  (SELECT string_agg(CASE WHEN has THEN word ELSE 'NO' || word END, ' ') FROM (VALUES (rolcanlogin, 'LOGIN'),
     (rolsuper, 'SUPERUSER'), (rolinherit, 'INHERIT'), (rolcreaterole, 'CREATEROLE'), (rolcreatedb, 'CREATEDB'),
     (rolreplication, 'REPLICATION'), (rolbypassrls, 'BYPASSRLS')) words(has, word))
  || ' CONNECTION LIMIT ' || rolconnlimit || coalesce(' VALID UNTIL ' || quote_literal(rolvaliduntil), '') AS attributes
FROM pg_roles WHERE rolname !~ '^pg_')";

// Since PostgreSQL 16 a membership has options, and one row for each grantor.
constexpr const char* kSourceMemberships = R"(
SELECT pg_get_userbyid(member) AS member, pg_get_userbyid(roleid) AS role, concat_ws(', ',
  CASE WHEN bool_or(admin_option) THEN 'ADMIN OPTION' END, 'INHERIT ' || bool_or((columns->>'inherit_option')::boolean),
  'SET ' || bool_or((columns->>'set_option')::boolean)) AS options
FROM pg_auth_members m, to_json(m) columns GROUP BY 1, 2)";

// `database` is an SQL expression. The role is empty in a setting for all of them.
std::string settings_query(std::string_view database) {
    return fmt::format(
        "SELECT rolname, setting FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, "
        "unnest(setconfig) WITH ORDINALITY entries(setting, place) WHERE setdatabase = {} ORDER BY rolname, "
        "place",
        database);
}

std::set<std::string> agents_roles(const steward::Tools& tools) {
    const PostgresConfig& config = tools.settings.agent.postgres;
    return {config.superuser.username, config.replication.username, config.rewind.username};
}

struct Setting {
    std::string role;
    std::string entry;
};

// The role that `role` names may not exist in the cluster yet, so that setting is not tried.
Async<std::vector<Setting>> usable_settings(Session& source, Session& cluster, std::string query,
                                            std::vector<api::ImportFinding>& findings) {
    PGHERD_CO_TRY(const sql::Table all, co_await source.query(std::move(query)));
    std::vector<Setting> usable;
    std::map<std::string, Status> trials;
    for (std::size_t row = 0; row < all.rows.size(); ++row) {
        Setting setting{all.at(row, "rolname"), all.at(row, "setting")};
        const auto [trial, is_new] = trials.try_emplace(setting.entry);
        if (is_new && !setting.entry.starts_with("role=")) {
            trial->second =
                co_await cluster.run("BEGIN; ALTER ROLE CURRENT_USER " + set_clause(setting.entry));
            PGHERD_CO_CHECK(co_await cluster.run("ROLLBACK"));
            if (!trial->second)
                findings.push_back({false, fmt::format("the setting {} is left out: {}",
                                                       to_utf8(split(setting.entry, '=').front()),
                                                       trial->second.error().message)});
        }
        if (trial->second) usable.push_back(std::move(setting));
    }
    co_return usable;
}

Async<void> read_source_roles(Session& source, std::string password, RoleFacts& facts) {
    PGHERD_CO_TRY(const sql::Table roles, co_await source.query(kSourceRoles));
    for (std::size_t row = 0; row < roles.rows.size(); ++row) {
        const std::string name = roles.at(row, "rolname");
        if (!is_utf8(name))
            co_return invalid(fmt::format(
                "the name of role \"{}\" is not valid UTF-8; rename it on the source", to_utf8(name)));
        SourceRole& role = facts.source[name] = {.attributes = roles.at(row, "attributes"),
                                                 .login = roles.at(row, "rolcanlogin") == "t",
                                                 .comment = to_utf8(roles.at(row, "comment"))};
        if (roles.at(row, "imports") == "t" && !password.empty())
            role.known_password = source.connection().encrypt_password(name, password).value_or("");
    }
    PGHERD_CO_TRY(const sql::Table memberships, co_await source.query(kSourceMemberships));
    for (std::size_t row = 0; row < memberships.rows.size(); ++row)
        if (const auto role = facts.source.find(memberships.at(row, "member")); role != facts.source.end())
            role->second.groups[memberships.at(row, "role")] = memberships.at(row, "options");
    PGHERD_CO_TRY(const std::string readable,
                  co_await source.value("SELECT has_table_privilege('pg_authid', 'SELECT')"));
    if (readable != "t") co_return Status{};
    PGHERD_CO_TRY(const sql::Table stored,
                  co_await source.query("SELECT rolname, rolpassword FROM pg_authid"));
    for (std::size_t row = 0; row < stored.rows.size(); ++row)
        if (const auto role = facts.source.find(stored.at(row, "rolname")); role != facts.source.end())
            role->second.password = stored.at(row, "rolpassword");
    co_return Status{};
}

Async<void> read_cluster_roles(Session& cluster, RoleFacts& facts) {
    PGHERD_CO_TRY(
        const sql::Table roles,
        co_await cluster.query(
            "SELECT rolname, rolsuper, rolpassword, pg_get_userbyid(roleid) AS role FROM pg_authid a LEFT "
            "JOIN pg_auth_members ON member = a.oid AND pg_get_userbyid(grantor) <> 'pgherd_steward'"));
    for (std::size_t row = 0; row < roles.rows.size(); ++row) {
        ClusterRole& role = facts.cluster[roles.at(row, "rolname")];
        role.superuser = roles.at(row, "rolsuper") == "t";
        role.password = roles.at(row, "rolpassword");
        if (std::string group = roles.at(row, "role"); !group.empty()) role.groups.insert(std::move(group));
    }
    co_return Status{};
}

}  // namespace

Async<RolePlan> plan_role_import(const steward::Tools& tools, const Sides& sides, Session& source,
                                 Session& cluster, std::map<std::string, Role> created) {
    RoleFacts facts{.reserved = agents_roles(tools), .created = std::move(created)};
    PGHERD_CO_TRY(auto login, sides.source_login(""));
    PGHERD_CO_CHECK(co_await read_source_roles(source, login["password"], facts));
    PGHERD_CO_CHECK(co_await read_cluster_roles(cluster, facts));
    std::vector<api::ImportFinding> findings;
    PGHERD_CO_TRY(const auto settings,
                  co_await usable_settings(source, cluster, settings_query("0"), findings));
    for (const Setting& setting : settings) {
        if (const auto role = facts.source.find(setting.role); role != facts.source.end())
            role->second.settings.push_back(setting.entry);
        else
            findings.push_back({false,
                                fmt::format("the setting {} of ALTER ROLE ALL is left out",
                                            to_utf8(split(setting.entry, '=').front())),
                                "Add it to the parameters of the cluster spec."});
    }
    RolePlan plan = plan_roles(facts);
    plan.findings.insert(plan.findings.end(), findings.begin(), findings.end());
    co_return plan;
}

Async<DatabaseProperties> read_database_properties(const steward::Tools& tools, Session& source,
                                                   Session& cluster, Database database) {
    DatabaseProperties properties;
    // The statements run in the database postgres, whose encoding may be another one.
    PGHERD_CO_CHECK(co_await source.run("BEGIN; SET LOCAL client_encoding = 'UTF8'"));
    PGHERD_CO_TRY(
        properties.statements,
        co_await source.column(fmt::format(
            "SELECT format('ALTER DATABASE {0} OWNER TO %s; ALTER DATABASE {0} CONNECTION LIMIT %s; COMMENT "
            "ON DATABASE {0} IS %L; ', datdba::regrole, datconnlimit, shobj_description(oid, 'pg_database')) "
            "|| ({1}) FROM pg_database WHERE datname = current_database()",
            database.staging,
            grants_query(fmt::format("'DATABASE {}'", database.staging), "datdba",
                         "coalesce(datacl, acldefault('d', datdba))"))));
    PGHERD_CO_TRY(const auto settings,
                  co_await usable_settings(
                      source, cluster,
                      settings_query("(SELECT oid FROM pg_database WHERE datname = current_database())"),
                      properties.findings));
    PGHERD_CO_CHECK(co_await source.run("COMMIT"));
    for (const Setting& setting : settings) {
        if (setting.role.empty())
            properties.statements.push_back(
                fmt::format("ALTER DATABASE {} {}", database.staging, set_clause(setting.entry)));
        else if (!agents_roles(tools).contains(setting.role))
            properties.statements.push_back(fmt::format("ALTER ROLE {} IN DATABASE {} {}",
                                                        quote_identifier(setting.role), database.staging,
                                                        set_clause(setting.entry)));
    }
    co_return properties;
}

Async<std::vector<std::string>> import_roles(Import& import, Session& source, Session& cluster) {
    const Sides sides = import.sides();
    PGHERD_CO_TRY(RolePlan plan,
                  co_await plan_role_import(import.tools, sides, source, cluster, import.record().roles));
    const auto note_roles = [&](Record& record) {
        record.roles = plan.created;
        for (const api::ImportFinding& finding : plan.findings) record.note(finding);
    };
    if (!plan.statements.empty())
        if (const Status done = co_await import.ledger.change(note_roles, join(plan.statements, "; ")); !done)
            co_return std::unexpected(with_context(done.error(), "cannot create the roles"));
    co_return std::move(plan.at_cutover);
}

Async<std::vector<std::string>> roles_without_password(Import& import, Session& cluster) {
    std::vector<std::string> awaited;
    for (const auto& [name, role] : import.record().roles)
        if (role.awaits_password) awaited.push_back(name);
    if (awaited.empty()) co_return awaited;
    co_return co_await cluster.column(
        fmt::format("SELECT rolname FROM pg_authid WHERE rolname = ANY ({}) AND rolcanlogin AND (rolpassword "
                    "IS NULL OR rolpassword LIKE 'md5%' AND NOT EXISTS (SELECT FROM pg_hba_file_rules WHERE "
                    "auth_method = 'md5')) ORDER BY 1",
                    name_array(awaited)));
}

Async<void> drop_imported_roles(Import& import, Session& cluster, std::set<std::string> wished) {
    std::vector<std::string> kept;
    const std::map<std::string, Role> roles = import.record().roles;
    for (const auto& [name, role] : roles) {
        if (wished.contains(name)) continue;
        const Status dropped = co_await cluster.run("DROP ROLE IF EXISTS " + quote_identifier(name));
        if (!cluster.ok()) co_return dropped;
        if (!dropped) kept.push_back(name);
    }
    co_return co_await import.ledger.change([&](Record& record) {
        record.roles.clear();
        if (!kept.empty())
            record.note(
                {false, "these imported roles are in use, and stay in the cluster: " + name_list(kept)});
    });
}

}  // namespace pgherd::importing
