#include "steward/policy/pgbouncer_charm.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "cluster/spec/pgbouncer_charm.h"

namespace pgherd::care {
namespace {

// Names and options, in the order in which they are made. Clients may ask for the last four.
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kRoles{{
    {pgbouncer_charm::kRole, ""},
    {"relation_access", ""},
    {"charmed_databases_owner", " CREATEDB"},
    {"charmed_stats", " IN ROLE pg_monitor"},
    {"charmed_read", " IN ROLE charmed_stats, pg_read_all_data"},
    {"charmed_dml", " IN ROLE charmed_read, pg_write_all_data"},
    {"charmed_admin", " IN ROLE charmed_dml"},
}};

// Step 1. The admins may create things, and may use what applications without that charm have made here
// (rights.h). Every user in the role `…_dml` is an admin too, so that role needs no rights.
constexpr std::string_view kSetUp = R"(
DECLARE
  here text := current_database();
  admins text := 'charmed_' || here || '_admin';
  one text;
BEGIN
  FOREACH one IN ARRAY ARRAY[admins, 'charmed_' || here || '_dml'] LOOP
    IF to_regrole(quote_ident(one)) IS NULL THEN EXECUTE format('CREATE ROLE %I', one); END IF;
  END LOOP;
  FOREACH one IN ARRAY ARRAY['pgherd_' || here || '_writes', 'pgherd_' || here || '_heirs'] LOOP
    IF to_regrole(quote_ident(one)) IS NOT NULL THEN EXECUTE format('GRANT %I TO %I', one, admins); END IF;
  END LOOP;
  EXECUTE format('GRANT ALL ON DATABASE %I TO %I', here, admins);
  EXECUTE format('GRANT ALL ON SCHEMA public TO %I', admins);
  EXECUTE format('GRANT %I TO charmed_databases_owner', admins);
  DROP EVENT TRIGGER IF EXISTS pgherd_adopt_clients;
  CREATE EVENT TRIGGER pgherd_adopt_clients ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA')
    EXECUTE FUNCTION pgherd_adopt_clients();
END)";

// Step 3 fires this once. From then on the sessions of the new user act as the admins, so the tables that it
// makes belong to the next relation's user as well. PostgreSQL has no trigger for step 2.
constexpr std::string_view kAdopt = R"(
DECLARE
  admins text := 'charmed_' || current_database() || '_admin';
  client text;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_auth_members WHERE roleid = to_regrole('pgherd_pgbouncer_charm')
                 AND pg_get_userbyid(member) = current_user) THEN RETURN; END IF;
  FOR client IN SELECT rolname FROM pg_roles JOIN pg_auth_members ON member = pg_roles.oid
                WHERE roleid = to_regrole(quote_ident(admins)) AND rolcanlogin AND NOT rolsuper LOOP
    IF pg_has_role(client, 'charmed_databases_owner', 'MEMBER') THEN
      EXECUTE format('ALTER ROLE %I SET role = charmed_databases_owner', client);
    ELSE
      EXECUTE format('ALTER ROLE %I IN DATABASE %I SET role = %L', client, current_database(), admins);
    END IF;
  END LOOP;
  DROP EVENT TRIGGER pgherd_adopt_clients;
END)";

// Step 4. No line of pg_hba.conf names the user, so a view that hides the catalog's spells out `all`.
constexpr std::string_view kRulesView = R"(
CREATE SCHEMA IF NOT EXISTS pgherd_pgbouncer_charm;
CREATE OR REPLACE VIEW pgherd_pgbouncer_charm.pg_hba_file_rules AS
  SELECT CASE WHEN 'all' = ANY (user_name) THEN ARRAY(SELECT usename::text FROM pg_catalog.pg_user)
              ELSE user_name END AS user_name
  FROM pg_catalog.pg_hba_file_rules;
ALTER DATABASE pgbouncer SET search_path = pgherd_pgbouncer_charm, pg_catalog)";

bool is_wanted(const AccountWishes& wishes) {
    return std::ranges::any_of(wishes.users, [](const auto& user) {
        return !user.second.absent && std::ranges::count(user.second.roles, pgbouncer_charm::kRole) > 0;
    });
}

}  // namespace

std::set<std::string> pgbouncer_charm_databases(const AccountWishes& wishes) {
    if (!is_wanted(wishes)) return {};
    std::set<std::string> databases = wishes.databases_in_use();
    databases.insert("template1");  // New databases are copies of it.
    databases.emplace(pgbouncer_charm::kDatabase);
    return databases;
}

AccountPlan plan_pgbouncer_charm(const AccountWishes& wishes, const ServerSeen& seen) {
    AccountPlan plan;
    if (!is_wanted(wishes)) return plan;
    const auto add = [&](std::string what, std::string sql) {
        plan.statements.push_back({std::move(what), std::string(kHomeDatabase), std::move(sql)});
    };
    for (const auto& [name, options] : kRoles)
        if (!seen.roles.contains(std::string(name)))
            add(fmt::format("create role \"{}\"", name), fmt::format("CREATE ROLE {}{}", name, options));
    if (const std::string name(pgbouncer_charm::kDatabase); !seen.databases.contains(name)) {
        add(fmt::format("create database \"{}\"", name), fmt::format("CREATE DATABASE {}", name));
        add(fmt::format("revoke public access to database \"{}\"", name),
            fmt::format("REVOKE ALL ON DATABASE {} FROM PUBLIC", name));
    }
    return plan;
}

std::string pgbouncer_charm_functions_query(const std::string& database) {
    if (database == pgbouncer_charm::kDatabase)
        return "SELECT to_regclass('pgherd_pgbouncer_charm.pg_hba_file_rules') IS NOT NULL AS there";
    return fmt::format(
        "SELECT count(*) = 2 AS there FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace AND "
        "prosrc IN ($body${}$body$, $body${}$body$)",
        kSetUp, kAdopt);
}

// In pg_catalog no client can replace them, and no dump has them. They run with the rights of whoever has
// logged in, so they give nobody more than that.
Statement pgbouncer_charm_functions(const std::string& database) {
    if (database == pgbouncer_charm::kDatabase)
        return {"create the view of pg_hba.conf for pgbouncer-k8s", database, std::string(kRulesView)};
    return {fmt::format("create the functions for pgbouncer-k8s in database \"{}\"", database), database,
            fmt::format(
                "CREATE OR REPLACE FUNCTION pg_catalog.pgherd_adopt_clients() RETURNS event_trigger"
                " LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $body${}$body$;"
                " CREATE OR REPLACE FUNCTION pg_catalog.set_up_predefined_catalog_roles() RETURNS void"
                " LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET role = 'none' AS $body${}$body$",
                kAdopt, kSetUp)};
}

}  // namespace pgherd::care
