#include "steward/import_sql/inventory.h"

#include <array>

#include <fmt/format.h>

#include "steward/import_sql/catalog.h"

namespace pgherd::importing {
namespace {

constexpr Duration kTimeToList = std::chrono::minutes(10);

// How to list the objects of one system catalog. The fields after `name` are SQL expressions on its row `c`.
struct Catalog {
    std::string_view name;
    std::string_view owner = "NULL";
    std::string_view acl = "NULL";
    std::string_view definition = "NULL";
    std::string_view relation = "NULL";  // the OID of the table that the object belongs to
    std::string_view condition = "true";
    std::string_view security =
        "NULL";  // unlike the definition, it is also compared for an extension's object
};

// clang-format off
constexpr auto kCatalogs = std::to_array<Catalog>({
    {"pg_namespace", "nspowner", "coalesce(nspacl, acldefault('n', nspowner))"},
    {"pg_class", "relowner", R"(coalesce(relacl, acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", relowner)))",
     R"(concat_ws(', ', CASE WHEN relpersistence = 'u' AND relkind = 'r' THEN 'unlogged' END,
          (SELECT string_agg(option, ', ' ORDER BY option COLLATE "C") FROM unnest(reloptions) option WHERE option !~ '^(vacuum_cleanup|recheck_on|security_)'),
          CASE WHEN relkind = 'r' THEN 'replica identity ' || coalesce(left({identity}, 1), relreplident::text) END,
          (SELECT 'inherits ' || string_agg(inhparent::regclass::text, ' and ' ORDER BY inhseqno) FROM pg_inherits WHERE inhrelid = c.oid),
          (SELECT concat_ws(' ', seqtypid::regtype, 'from', seqmin, 'to', seqmax, 'by', seqincrement, seqcycle) FROM pg_sequence WHERE seqrelid = c.oid)))",
     "(SELECT min(refobjid::bigint) FROM pg_depend WHERE (classid, objid, refclassid) = (c.tableoid, c.oid, c.tableoid) AND relkind = 'S' AND deptype IN ('a', 'i'))",
     "relkind IN ('r', 'p', 'v', 'm', 'S', 'f')",
     R"(concat_ws(', ', CASE WHEN relrowsecurity THEN 'row security' END, CASE WHEN relforcerowsecurity THEN 'forced' END,
          (SELECT string_agg(option, ', ' ORDER BY option COLLATE "C") FROM unnest(reloptions) option WHERE option ~ '^security_')))"},
    {"pg_class", "NULL", "NULL",
     "(SELECT concat_ws(', ', CASE WHEN indisunique THEN 'unique' END, indnatts || ' columns', CASE WHEN indpred IS NOT NULL THEN 'partial' END) FROM pg_index WHERE indexrelid = c.oid)",
     "(SELECT indrelid FROM pg_index WHERE indexrelid = c.oid)",
     R"(relnamespace <> 'pg_toast'::regnamespace AND (relkind = 'I' OR c.oid IN (SELECT indexrelid FROM pg_index WHERE indisvalid))
        AND c.oid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u', 'x')))"},
    {"pg_constraint", "NULL", "NULL",
     "concat_ws(', ', contype, CASE WHEN NOT convalidated THEN 'not valid' END, CASE WHEN condeferrable THEN 'deferrable' END, nullif(confrelid, 0)::regclass, "
     "(SELECT 'disabled' FROM pg_trigger WHERE tgconstraint = c.oid AND tgenabled <> 'O' LIMIT 1))",
     "nullif(conrelid, 0)", "contype NOT IN ('n', 't') AND (conparentid = 0 OR contype <> 'f')"},
    {"pg_trigger", "NULL", "NULL", "concat_ws(', ', tgfoid::regproc, tgtype, tgenabled)", "tgrelid",
     "NOT tgisinternal OR tgconstraint = 0 OR tgconstraint IN (SELECT oid FROM pg_constraint WHERE contype = 't')"},
    {"pg_rewrite", "NULL", "NULL", "concat_ws(', ', ev_type, ev_enabled, is_instead)", "ev_class", "ev_type <> '1'"},
    {"pg_policy", "NULL", "NULL",
     R"(concat_ws(', ', polcmd, polpermissive, (SELECT string_agg(role::regrole::text, ' ' ORDER BY role::regrole::text COLLATE "C") FROM unnest(polroles) role)))",
     "polrelid"},
    {"pg_proc", "proowner", "coalesce(proacl, acldefault('f', proowner))",
     "concat_ws(', ', format_type(prorettype, NULL), provolatile, left(md5(prosrc), 8))",
     "NULL", "c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND deptype = 'i')",
     R"(concat_ws(', ', CASE WHEN prosecdef THEN 'security definer' END, CASE WHEN proleakproof THEN 'leakproof' END,
          'settings ' || left(md5(translate(array_to_string(proconfig, ';'), '" ', '')), 8)))"},
    {"pg_type", "typowner", "coalesce(typacl, acldefault('T', typowner))",
     R"(concat_ws(', ', typtype, format_type(nullif(typbasetype, 0), typtypmod), CASE WHEN typnotnull THEN 'not null' END,
          (SELECT string_agg(enumlabel, ' ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = c.oid)))",
     "NULL", "c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_type'::regclass AND deptype = 'i')"},
    {"pg_default_acl", "NULL", "defaclacl"},
    {"pg_event_trigger", "evtowner", "NULL", "concat_ws(', ', evtevent, evtfoid::regproc, evtenabled, evttags)"},
    {"pg_publication", "pubowner", "NULL", "concat_ws(', ', puballtables, pubinsert, pubupdate, pubdelete, pubtruncate)", "NULL",
     "pubname !~ '^pgherd_import_'"},
    {"pg_publication_rel", "NULL", "NULL", "NULL", "prrelid", "prpubid IN (SELECT oid FROM pg_publication WHERE pubname !~ '^pgherd_import_')"},
    {"pg_foreign_data_wrapper", "fdwowner", "coalesce(fdwacl, acldefault('F', fdwowner))"},
    {"pg_foreign_server", "srvowner", "coalesce(srvacl, acldefault('S', srvowner))", "(SELECT left(md5(string_agg(option, ' ' ORDER BY option COLLATE \"C\")), 8) FROM unnest(srvoptions) option)"},
    {"pg_language", "lanowner", "coalesce(lanacl, acldefault('l', lanowner))"},
    {"pg_statistic_ext", "stxowner", "NULL", "NULL", "stxrelid"},
    {"pg_collation", "collowner", "NULL", "NULL", "NULL", "collnamespace <> 'pg_catalog'::regnamespace"},
    {"pg_conversion", "conowner"},
    {"pg_operator", "oprowner", "NULL", "NULL", "NULL", "oprcode::oid <> 0"},
    {"pg_opclass", "opcowner"},
    {"pg_opfamily", "opfowner"},
    {"pg_ts_config", "cfgowner"},
    {"pg_ts_dict", "dictowner"},
    {"pg_ts_parser"},
    {"pg_ts_template"},
    {"pg_cast", "NULL", "NULL", "castcontext", "NULL", "c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_cast'::regclass AND deptype = 'i')"},
    {"pg_transform"},
    {"pg_am"},
    {"pg_extension"},
});
// clang-format on

// The definitions of an extension's objects are not compared, because its script creates them, and all
// superusers count as the same owner of them. An object is `joined` if it became a member in another
// transaction than the extension's creation or last update. That means ALTER EXTENSION ADD, which a dump does
// not reproduce, so such an object is compared even if the versions of the extension differ.
//
// An owner's own privileges are left out: it can change them at will, and PostgreSQL 17 has added MAINTAIN.
// Older versions write a transform's name with "on".
constexpr std::string_view kDatabaseItems = R"(,
objects(classid, objid, owner, acl, definition, relation, security) AS ({}),
administrators AS (SELECT oid FROM pg_roles WHERE rolsuper OR rolname = 'postgres'),
members AS (
  SELECT classid, objid, extname || ' ' || extversion AS extension, NOT (d.xmin = e.xmin OR EXISTS (
      SELECT FROM pg_depend own WHERE (own.classid, own.objid) = (e.tableoid, e.oid) AND own.xmin = d.xmin))
    AND classid IN ('pg_class'::regclass, 'pg_proc'::regclass)
    AND NOT EXISTS (SELECT FROM pg_proc p WHERE (p.tableoid, p.oid) = (classid, objid) AND probin IS NOT NULL) AS joined
  FROM pg_depend d JOIN pg_extension e ON e.oid = refobjid WHERE deptype = 'e' AND refclassid = e.tableoid
  UNION ALL SELECT tableoid, oid, extname || ' ' || extversion, false FROM pg_extension),
listed AS MATERIALIZED (
  SELECT o.*, own.joined, coalesce(own.extension, whole.extension) AS extension,
    CASE WHEN classid = 'pg_class'::regclass AND owner IS NOT NULL THEN objid
         WHEN classid = 'pg_type'::regclass THEN (SELECT typrelid FROM pg_type WHERE oid = objid) END AS shape
  FROM objects o LEFT JOIN members own USING (classid, objid)
  LEFT JOIN (SELECT objid AS relation, extension FROM members WHERE classid = 'pg_class'::regclass) whole USING (relation)
  WHERE (classid, objid) NOT IN (TABLE excluded))
SELECT type || ' ' || CASE type WHEN 'transform' THEN replace(identity, ' on language ', ' language ') ELSE identity END AS name,
  classid || ' ' || objid AS id,
  CASE WHEN type NOT IN ('table', 'policy', 'trigger', 'rule') AND joined IS NOT true THEN extension END AS extension, security,
  (SELECT type || ' ' || identity FROM pg_identify_object('pg_class'::regclass, relation, 0)) AS part_of,
  CASE WHEN extension IS NOT NULL AND owner IN (TABLE administrators) THEN 'a superuser' ELSE pg_get_userbyid(owner) END AS owner,
  CASE WHEN extension IS NULL THEN coalesce(definition, '') END AS definition,
  CASE WHEN extension IS NULL THEN coalesce(left(md5((SELECT description FROM pg_description
    WHERE (objoid, classoid, objsubid) = (objid, classid, 0) AND identity <> 'public')), 8), '') END AS comment,
  CASE WHEN extension IS NULL THEN (SELECT coalesce(string_agg(concat_ws(' ', attname, format_type(atttypid, atttypmod),
      (SELECT collname FROM pg_collation WHERE oid = attcollation AND collname <> 'default'), CASE WHEN attnotnull THEN 'not null' END,
      CASE WHEN attidentity <> '' AND NOT (SELECT relispartition FROM pg_class WHERE oid = shape) THEN 'identity' WHEN attgenerated <> '' THEN 'generated' WHEN atthasdef THEN 'default' END),
    ', ' ORDER BY attnum), '') FROM pg_attribute WHERE attrelid = shape AND attnum > 0 AND NOT attisdropped) END AS columns,
  (SELECT coalesce(string_agg(DISTINCT concat(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END, ' ', privilege_type,
      '(' || attname || ')', CASE WHEN is_grantable THEN '*' END) COLLATE "C", ', '), '')
   FROM (SELECT NULL AS attname, acl UNION ALL SELECT attname, attacl FROM pg_attribute WHERE attrelid = shape AND attacl IS NOT NULL
           AND NOT attisdropped) acls, aclexplode(nullif(acls.acl, '{{}}'))
   WHERE grantee IS DISTINCT FROM owner AND (extension IS NULL OR grantee NOT IN (TABLE administrators))
     AND (classid <> 'pg_default_acl'::regclass OR privilege_type <> 'MAINTAIN')) AS privileges
FROM listed, pg_identify_object(classid, objid, 0))";

// The properties of built-in objects that users can change, and that a dump does not show. Each item names
// itself as `part_of`, so one that only one version of PostgreSQL has is not reported.
constexpr const char* kBuiltInItems = R"(
SELECT name, name AS part_of, definition FROM (
  SELECT 'schema ' || nspname, 'readable by all: ' || has_schema_privilege('public', oid, 'USAGE') FROM pg_namespace
    WHERE nspname = 'information_schema'
  UNION ALL SELECT 'view information_schema.' || relname, 'readable by all: ' || has_table_privilege('public', oid, 'SELECT')
    FROM pg_class WHERE relnamespace = to_regnamespace('information_schema') AND relkind = 'v' AND relname <> 'transforms'
  UNION ALL SELECT 'language ' || lanname, 'usable by all: ' || (lanpltrusted AND has_language_privilege('public', oid, 'USAGE'))
    FROM pg_language WHERE NOT lanispl
  UNION ALL SELECT 'built-in functions', coalesce('changed: ' || string_agg(proname, ' ' ORDER BY proname), 'unchanged')
    FROM pg_proc WHERE oid < 16384 AND (prosecdef OR proconfig IS NOT NULL OR proowner <> 10)
  UNION ALL SELECT 'text search dictionary ' || dictname, coalesce(dictinitoption, '') FROM pg_ts_dict WHERE oid < 16384
  UNION ALL SELECT 'text search configuration ' || cfgname,
      left(md5(string_agg(maptokentype || ' ' || mapdict::regdictionary, ' ' ORDER BY maptokentype, mapseqno)), 8)
    FROM pg_ts_config c JOIN pg_ts_config_map ON mapcfg = c.oid WHERE c.oid < 16384 GROUP BY cfgname) items(name, definition))";

// Settings are listed by a hash of their values, which can be secrets; anybody may read the steward's
// reports.
constexpr const char* kDatabaseItself = R"(
SELECT 'database properties' AS name, pg_get_userbyid(datdba) AS owner,
  concat_ws(', ', pg_encoding_to_char(encoding), datcollate, datctype, datconnlimit, datistemplate) AS definition,
  (SELECT coalesce(string_agg(DISTINCT concat(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END, ' ', privilege_type) COLLATE "C", ', '), '')
   FROM aclexplode(nullif(coalesce(datacl, acldefault('d', datdba)), '{}')) WHERE grantee <> datdba) AS privileges, NULL AS "value with the hash"
FROM pg_database WHERE datname = current_database()
UNION ALL SELECT concat('setting ', split_part(entry, '=', 1), ' of ', 'role ' || rolname || ' in ', 'the database'), NULL, NULL, NULL, left(md5(translate(entry, '" ', '')), 4)
FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) entry
WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())
UNION ALL SELECT format('user mapping for %s on server %s', usename, srvname), NULL, NULL, NULL, NULL FROM pg_user_mappings)";

// Since PostgreSQL 16 a membership has options, and one row for each grantor. Memberships in the roles
// "pgherd_…" come from the cluster spec, and are not compared.
constexpr const char* kRoleItems = R"(
SELECT 'role ' || rolname AS name, NULL AS part_of, CASE WHEN rolsuper THEN 'SUPERUSER' ELSE concat_ws(' ', 'NOSUPERUSER',
    CASE WHEN NOT rolinherit THEN 'NOINHERIT' END, CASE WHEN rolcreaterole THEN 'CREATEROLE' END, CASE WHEN rolcreatedb THEN 'CREATEDB' END,
    CASE WHEN rolreplication THEN 'REPLICATION' END, CASE WHEN rolbypassrls THEN 'BYPASSRLS' END,
    'CONNECTION LIMIT ' || nullif(rolconnlimit, -1)) END || coalesce(' VALID UNTIL ' || nullif(rolvaliduntil, 'infinity'), '') AS attributes,
  CASE WHEN rolcanlogin THEN 'LOGIN' ELSE 'NOLOGIN' END AS login, NULL AS "admin option", NULL AS options, NULL AS "value with the hash"
FROM pg_roles WHERE rolname !~ '^pg_'
UNION ALL SELECT format('membership of %s in %s', pg_get_userbyid(member), pg_get_userbyid(roleid)),
  CASE WHEN member >= 16384 OR member = 10 THEN 'role ' || pg_get_userbyid(member) END, NULL, NULL,
  bool_or(admin_option)::text, 'INHERIT ' || bool_or((columns->>'inherit_option')::boolean) || ', SET ' || bool_or((columns->>'set_option')::boolean), NULL
FROM pg_auth_members m, to_json(m) columns
WHERE (pg_get_userbyid(member) !~ '^pg_' OR pg_get_userbyid(roleid) !~ '^pg_') AND pg_get_userbyid(roleid) !~ '^pgherd_' GROUP BY member, roleid
UNION ALL SELECT format('setting %s of role %s', split_part(entry, '=', 1), coalesce(rolname, 'ALL')), 'role ' || rolname, NULL, NULL, NULL, NULL, left(md5(translate(entry, '" ', '')), 4)
FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) entry WHERE setdatabase = 0)";

constexpr const char* kParameterItems = R"(
SELECT DISTINCT format('privilege %s on parameter %s for %s', privilege_type, parname, coalesce(rolname, 'PUBLIC')) AS name,
  'role ' || rolname AS part_of, is_grantable::text AS "grant option"
FROM pg_parameter_acl, aclexplode(paracl) LEFT JOIN pg_roles r ON r.oid = grantee WHERE grantee <> 10)";

// Each column of the query fills the field of Item that has its name, or else becomes an aspect.
Async<void> add_items(Session& session, std::string query, Inventory& inventory) {
    PGHERD_CO_TRY(sql::Table rows, co_await session.query(std::move(query), kTimeToList));
    for (std::size_t row = 0; row < rows.rows.size(); ++row) {
        Item& item = inventory[plain_name(rows.at(row, "name"))];
        for (std::size_t at = 0; at < rows.columns.size(); ++at) {
            const std::string& column = rows.columns[at];
            const std::optional<std::string>& value = rows.rows[row][at];
            if (!value || column == "name") continue;
            (column == "id"          ? item.id
             : column == "extension" ? item.extension
             : column == "part_of"   ? item.part_of
                                     : item.aspects[column]) = plain_name(*value);
        }
    }
    co_return Status{};
}

}  // namespace

Async<Inventory> read_database_inventory(Session& session, Exclusions excluded) {
    std::string objects;
    for (const Catalog& catalog : kCatalogs)
        objects += fmt::format(
            "{} SELECT tableoid, oid, {}::oid, {}::aclitem[], {}::text, {}::oid, {}::text FROM {} c WHERE "
            "(oid >= "
            "16384 OR {}) AND ({})",
            objects.empty() ? "" : " UNION ALL", catalog.owner, catalog.acl,
            fmt::format(fmt::runtime(catalog.definition), fmt::arg("identity", kFormerIdentity)),
            catalog.relation, catalog.security, catalog.name,
            catalog.name == "pg_namespace" ? "oid = 2200" : "false", catalog.condition);
    Inventory inventory;
    PGHERD_CO_CHECK(co_await add_items(
        session, with_relations(excluded) + fmt::format(kDatabaseItems, objects), inventory));
    PGHERD_CO_CHECK(co_await add_items(session, kBuiltInItems, inventory));
    PGHERD_CO_CHECK(co_await add_items(session, kDatabaseItself, inventory));
    co_return inventory;
}

Async<Inventory> read_role_inventory(Session& session) {
    Inventory inventory;
    PGHERD_CO_CHECK(co_await add_items(session, kRoleItems, inventory));
    PGHERD_CO_TRY(const std::string parameters,
                  co_await session.value("SELECT to_regclass('pg_parameter_acl')"));
    if (!parameters.empty()) PGHERD_CO_CHECK(co_await add_items(session, kParameterItems, inventory));
    co_return inventory;
}

}  // namespace pgherd::importing
