#include "steward/import_sql/probes.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "steward/import_plan/texts.h"
#include "steward/import_sql/catalog.h"

namespace pgherd::importing {
namespace {

struct Probe {
    enum Kind : std::uint8_t { obstacle, warning };
    enum When : std::uint8_t { always, online };
    // A probe runs `again` at the cut-over, unless it concerns only the start or the comparison covers it.
    enum Often : std::uint8_t { once, again };

    Kind kind;
    When when;
    Often often;
    std::string_view text;    // the names follow it
    std::string_view remedy;  // {user} is the importing role
    std::string_view query;   // may use `relations` (catalog.h) and `extensions`
    // If set, it runs in the cluster, and the names that it gives are no finding.
    std::string_view available = {};
};

// The settings that change what a query means. Those of the database itself are imported. The cluster's
// sessions of the import have their own from the login on, so its files are read.
constexpr std::string_view kSourceDefaults = R"(
SELECT name || ' = ' || regexp_replace(lower(reset_val), '^(etc/)?(utc|gmt)$', 'utc') FROM pg_settings
WHERE name IN ('TimeZone', 'DateStyle', 'IntervalStyle', 'bytea_output', 'default_text_search_config', 'search_path',
  'default_transaction_isolation', 'standard_conforming_strings', 'transform_null_equals', 'array_nulls', 'xmloption')
  AND source <> 'client' AND lower(name) NOT IN (
    SELECT lower(split_part(entry, '=', 1)) FROM pg_db_role_setting, unnest(setconfig) entry
    WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
      AND (setrole = 0 OR pg_get_userbyid(setrole) = session_user)))";
constexpr std::string_view kClusterDefaults = R"(
SELECT name || ' = ' || regexp_replace(lower(coalesce((SELECT setting FROM pg_file_settings f WHERE lower(f.name) = lower(s.name)
  ORDER BY seqno DESC LIMIT 1), boot_val)), '^(etc/)?(utc|gmt)$', 'utc') FROM pg_settings s)";

// clang-format off
constexpr auto kProbes = std::to_array<Probe>({
    {Probe::obstacle, Probe::always, Probe::once, "the importing role cannot read",
     "Run GRANT owner TO {user} and GRANT USAGE ON SCHEMA name TO {user}, or leave them out with --exclude-table or --exclude-schema. For an offline import, SELECT is enough.",
     R"(SELECT format('%s (owner %s)', name, relowner::regrole) FROM relations WHERE NOT (has_schema_privilege(relnamespace, 'USAGE') AND
          CASE relkind WHEN 'S' THEN has_sequence_privilege(oid, 'SELECT') ELSE has_table_privilege(oid, 'SELECT') END)
        UNION ALL SELECT format('large object %s (owner %s)', oid, lomowner::regrole) FROM pg_largeobject_metadata
          WHERE NOT pg_has_role(lomowner, 'USAGE') AND NOT EXISTS (SELECT FROM aclexplode(lomacl) WHERE privilege_type = 'SELECT'
                          AND CASE grantee WHEN 0 THEN true ELSE pg_has_role(grantee, 'USAGE') END))"},
    {Probe::obstacle, Probe::online, Probe::once, "the importing role must have the privileges of these owners, to publish their tables and to close the database",
     "For each of them, run GRANT owner TO {user}, or give their tables to another owner.",
     R"(SELECT owner::regrole::text FROM (
          SELECT relowner FROM relations WHERE relkind = 'r' AND relpersistence = 'p' AND NOT of_extension
          UNION SELECT datdba FROM pg_database WHERE datname = current_database()) owners(owner)
        WHERE NOT pg_has_role(owner, 'USAGE'))"},
    {Probe::obstacle, Probe::online, Probe::once, "the importing role cannot create a publication in",
     "Run GRANT CREATE ON DATABASE name TO {user}.",
     "SELECT current_database() WHERE NOT has_database_privilege(current_database(), 'CREATE')"},
    {Probe::obstacle, Probe::always, Probe::once, "row security would hide rows of these tables from the importing role",
     "Run ALTER ROLE {user} BYPASSRLS, or ALTER TABLE name NO FORCE ROW LEVEL SECURITY until the import has ended.",
     "SELECT name FROM relations WHERE relkind = 'r' AND row_security_active(oid)"},
    {Probe::obstacle, Probe::always, Probe::once, "a standby does not have the rows of these unlogged tables",
     "Import from the primary.",
     "SELECT name FROM relations WHERE relkind = 'r' AND relpersistence = 'u' AND pg_is_in_recovery()"},
    {Probe::obstacle, Probe::online, Probe::once, "another import has these publications",
     "Cancel that import. If its cluster is gone, remove them as the guide to importing describes.",
     "SELECT pubname FROM pg_publication WHERE pubname ~ '^pgherd_import_'"},
    {Probe::obstacle, Probe::online, Probe::again, "these subscriptions would go on writing after the cut-over",
     "Disable them, and create them in the cluster after the cut-over.",
     "SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database() AND subenabled"},
    {Probe::obstacle, Probe::always, Probe::once, "the cluster lacks these extensions",
     "Install them on all members, or leave them out with --exclude-extension.",
     "SELECT extname FROM extensions",
     "SELECT name FROM pg_available_extensions"},
    {Probe::obstacle, Probe::always, Probe::again, "these extensions cannot be restored into a database that has another name or is still being written",
     "Leave out pg_cron and pglogical with --exclude-extension, and set them up again after the cut-over. For the others, use their own tools.",
     "SELECT extname FROM extensions WHERE extname IN ('pg_cron', 'timescaledb', 'citus', 'pglogical')"},
    {Probe::obstacle, Probe::always, Probe::once, "the cluster lacks these collations",
     "Generate their locales on all members, and then create the cluster again.",
     R"(SELECT collname FROM pg_collation WHERE collnamespace = 'pg_catalog'::regnamespace AND oid IN (
          SELECT attcollation FROM pg_attribute WHERE ('pg_class'::regclass::oid, attrelid) NOT IN (TABLE excluded)
          UNION SELECT typcollation FROM pg_type WHERE (tableoid, oid) NOT IN (TABLE excluded)))",
     "SELECT collname FROM pg_collation"},
    {Probe::obstacle, Probe::always, Probe::again, "these tables are partitioned by the hash of an enum, which differs between servers",
     "Move this database with pg_dump --load-via-partition-root.",
     R"(SELECT name FROM relations r JOIN pg_partitioned_table ON partrelid = r.oid WHERE partstrat = 'h'
          AND EXISTS (SELECT FROM pg_opclass c WHERE c.oid = ANY (partclass) AND opcintype = 'anyenum'::regtype))"},
    {Probe::obstacle, Probe::always, Probe::again, "it has columns of type money, which the cluster does not print as",
     "Set lc_monetary in the parameters of the cluster spec to the source's value.",
     R"(SELECT (-1234.5)::money::text FROM pg_settings, set_config(name, reset_val, true) WHERE name = 'lc_monetary'
          AND EXISTS (SELECT FROM pg_attribute JOIN relations r ON r.oid = attrelid WHERE atttypid IN ('money'::regtype, 'money[]'::regtype)))",
     "SELECT (-1234.5)::money::text FROM pg_settings, set_config(name, reset_val, true) WHERE name = 'lc_monetary'"},
    {Probe::obstacle, Probe::online, Probe::once, "a replication slot cannot be created before the end of these prepared transactions",
     "End them with COMMIT PREPARED or ROLLBACK PREPARED.",
     "SELECT format('%L in database %I', gid, database) FROM pg_prepared_xacts WHERE prepared < now() - interval '10 s'"},

    {Probe::warning, Probe::always, Probe::once, "the cluster has other defaults than the source's server, so queries may give other answers",
     "Set them in the parameters of the cluster spec.",
     kSourceDefaults, kClusterDefaults},
    {Probe::warning, Probe::always, Probe::once, "these extensions get the cluster's version instead",
     "",
     "SELECT extname || ' ' || extversion FROM extensions",
     "SELECT name || ' ' || default_version FROM pg_available_extensions"},
    {Probe::warning, Probe::always, Probe::once, "functions need these libraries, which belong to no extension",
     "Install them on all members.",
     R"(SELECT DISTINCT probin FROM pg_proc p WHERE p.oid >= 16384 AND probin IS NOT NULL AND NOT EXISTS (
          SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e'))"},
    {Probe::warning, Probe::always, Probe::once, "constraints, indexes or generated columns call these functions, which the import runs as a superuser",
     "Review them, unless you trust their owners.",
     R"(SELECT DISTINCT format('%s (owner %s)', p.oid::regprocedure, rolname) FROM pg_depend d
          JOIN pg_proc p ON (p.tableoid, p.oid) = (refclassid, refobjid) JOIN pg_roles r ON r.oid = proowner
        WHERE NOT rolsuper AND (p.tableoid, p.oid) NOT IN (TABLE excluded)
          AND (classid IN ('pg_constraint'::regclass, 'pg_class'::regclass, 'pg_statistic_ext'::regclass) OR (classid, objid) IN (
            SELECT a.tableoid, a.oid FROM pg_attrdef a JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> '')))"},
    {Probe::warning, Probe::always, Probe::again, "these indexes are invalid, and are left out",
     "",
     "SELECT indexrelid::regclass::text FROM pg_index JOIN relations r ON r.oid = indrelid WHERE NOT indisvalid AND relkind <> 'p'"},
    {Probe::warning, Probe::always, Probe::again, "these user mappings arrive without their options, which the importing role cannot read",
     "Set them with ALTER USER MAPPING after the cut-over.",
     "SELECT usename || ' on ' || srvname FROM pg_user_mappings WHERE umoptions IS NULL AND current_setting('is_superuser') = 'off'"},
    {Probe::warning, Probe::always, Probe::again, "these subscriptions are left out",
     "Create them in the cluster after the cut-over.",
     "SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()"},
    {Probe::warning, Probe::always, Probe::again, "these replication slots are left out",
     "Their consumers must start again from the cluster.",
     "SELECT slot_name FROM pg_replication_slots WHERE database = current_database() AND slot_name !~ '^pgherd_import_'"},
});
// clang-format on

constexpr std::string_view kExtensions =
    ", extensions AS (SELECT * FROM pg_extension WHERE (tableoid, oid) NOT IN (TABLE excluded)) ";

}  // namespace

Async<std::vector<api::ImportFinding>> probe_database(Session& source, Session& cluster, Record record,
                                                      std::string database, ProbeTime time) {
    PGHERD_CO_TRY(const std::string user, co_await source.value("SELECT quote_ident(current_user)"));
    std::vector<api::ImportFinding> findings;
    for (const Probe& probe : kProbes) {
        if (probe.when == Probe::online && record.offline) continue;
        if (probe.often == Probe::once && time != ProbeTime::check) continue;
        PGHERD_CO_TRY(auto names,
                      co_await source.column(fmt::format("{}{}{} ORDER BY 1", with_relations(record.excluded),
                                                         kExtensions, probe.query)));
        if (!names.empty() && !probe.available.empty()) {
            PGHERD_CO_TRY(const auto available, co_await cluster.column(std::string(probe.available)));
            std::erase_if(names,
                          [&](const std::string& name) { return std::ranges::count(available, name) > 0; });
        }
        if (!names.empty())
            findings.push_back(
                {probe.kind == Probe::obstacle,
                 fmt::format("database \"{}\": {}: {}", database, probe.text, name_list(names)),
                 fmt::format(fmt::runtime(probe.remedy), fmt::arg("user", user))});
    }
    co_return findings;
}

}  // namespace pgherd::importing
