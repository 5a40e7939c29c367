#include "steward/import_sql/properties.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/settings.h"
#include "steward/import_sql/catalog.h"

namespace pgherd::importing {
namespace {

using Additions = std::vector<SchemaFacts::Addition>;

// Each has its value in the database, or else in the importing role's session.
constexpr std::string_view kEffectiveSettings = R"(
(SELECT DISTINCT ON (lower(name)) name, value FROM (
   SELECT split_part(entry, '=', 1), substr(entry, strpos(entry, '=') + 1), setdatabase::bigint
   FROM pg_db_role_setting, unnest(setconfig) entry
   WHERE setrole = 0 AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
   UNION ALL SELECT name, reset_val, -1 FROM pg_settings WHERE name !~ '\.') levels(name, value, level)
 ORDER BY lower(name), level DESC) effective)";

// A name with a dot is the application's own, unless the cluster has a module of that name.
constexpr std::string_view kSettingsOfExpressions = R"(
SELECT string_agg(format('(%L, %L)', name, value), ', ' ORDER BY name) FROM {} WHERE name ~ '\.' OR lower(name) IN (
  'timezone', 'timezone_abbreviations', 'datestyle', 'intervalstyle', 'extra_float_digits', 'bytea_output',
  'lc_numeric', 'lc_time', 'xmlbinary', 'default_text_search_config'))";

// The cluster may lack a locale, and the copy may not have a text search configuration yet.
constexpr std::string_view kApplySettings = R"(
DECLARE one record; BEGIN
  FOR one IN SELECT * FROM (VALUES {}) settings(name, value)
    WHERE name !~ '\.' OR name NOT IN (SELECT name FROM pg_settings)
  LOOP
    BEGIN PERFORM set_config(one.name, one.value, false); EXCEPTION WHEN OTHERS THEN NULL; END;
  END LOOP;
END)";

// Rows are loaded and indexed with an empty path, so that no user's operator can take the place of the one
// that a statement means. The functions that these call inherit their path.
constexpr std::string_view kCalledFunctions = R"(
SELECT p.oid, p.oid::regprocedure AS name, concat_ws(', ', (SELECT nullif(value, '') FROM {} WHERE name = 'search_path'),
  pronamespace::regnamespace, 'public') AS path
FROM pg_proc p WHERE p.oid >= 16384 AND prokind = 'f' AND probin IS NULL
  AND ('pg_proc'::regclass::oid, p.oid) NOT IN (TABLE excluded)
  AND NOT EXISTS (SELECT FROM unnest(proconfig) setting WHERE starts_with(setting, 'search_path='))
  AND EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid
    AND classid = ANY ('{{pg_class,pg_constraint,pg_attrdef,pg_statistic_ext}}'::regclass[])))";

// The cluster's superuser creates each extension, and would own all its objects. A table takes its sequences
// along.
constexpr const char* kOwnedMembers = R"(
SELECT d.refobjid AS extension, identity, replace(type, '-', ' ') AS type, r.oid::regrole AS owner
FROM pg_depend d JOIN pg_shdepend s USING (classid, objid) JOIN pg_roles r ON r.oid = s.refobjid, pg_identify_object(classid, objid, 0)
WHERE d.deptype = 'e' AND s.deptype = 'o' AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND NOT rolsuper AND (classid, objid) NOT IN (TABLE excluded)
  AND NOT EXISTS (SELECT FROM pg_depend i WHERE (i.classid, i.objid, i.objsubid) = (d.classid, d.objid, 0)
                  AND (i.deptype = 'i' OR i.deptype = 'a' AND i.refclassid = i.classid AND type = 'sequence'))
ORDER BY classid, objid)";

// A child that is created after its parent's NOT VALID check has a valid one, which a dump does not show.
constexpr const char* kValidInChild = R"(
SELECT DISTINCT ON (c.oid) c.conrelid::regclass AS relation, quote_ident(c.conname) AS name, origin.oid AS origin
FROM pg_constraint c JOIN pg_constraint origin ON origin.conname = c.conname AND origin.contype = 'c' AND origin.conislocal
  AND NOT origin.convalidated AND origin.conrelid IN (SELECT inhparent FROM pg_inherits)
WHERE c.contype = 'c' AND c.convalidated AND NOT c.conislocal AND (c.tableoid, c.oid) NOT IN (TABLE excluded)
ORDER BY c.oid, origin.oid)";

// The script of an extension may have changed the settings too.
constexpr std::string_view kResetDatabase = R"(
ALTER DATABASE {0} IS_TEMPLATE false; ALTER DATABASE {0} RESET ALL;
DO $$ DECLARE one text; BEGIN
  FOR one IN SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
    FROM pg_database, aclexplode(datacl) WHERE datname = '{0}'
  LOOP EXECUTE 'REVOKE ALL ON DATABASE {0} FROM ' || one; END LOOP;
END $$)";

constexpr std::string_view kDatabaseProperties = R"(
SELECT format('ALTER DATABASE {0} OWNER TO %s; ALTER DATABASE {0} CONNECTION LIMIT %s IS_TEMPLATE %s; '
  'COMMENT ON DATABASE {0} IS %L; ', datdba::regrole, datconnlimit, datistemplate::text, shobj_description(oid, 'pg_database'))
  || ({1}) FROM pg_database WHERE datname = current_database())";

constexpr const char* kDatabaseSettings = R"(
SELECT rolname, entry FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) entry
WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database()) ORDER BY 1, 2)";

Async<void> add_search_paths(Session& source, const Exclusions& excluded, Additions& additions) {
    PGHERD_CO_TRY(
        const sql::Table functions,
        co_await source.query(with_relations(excluded) + fmt::format(kCalledFunctions, kEffectiveSettings)));
    for (std::size_t row = 0; row < functions.rows.size(); ++row) {
        const std::string name = functions.at(row, "name");
        const std::string id = "1255 " + functions.at(row, "oid");
        const std::string lend =
            with_setting("ALTER FUNCTION " + name, "search_path=" + functions.at(row, "path"));
        const std::string take_back = fmt::format("ALTER FUNCTION {} RESET search_path", name);
        additions.push_back({"LENT PATH", name, Stage::before_rows, lend, take_back, id});
        additions.push_back({"OWN PATH", name, Stage::sealing, take_back, lend, id});
    }
    co_return Status{};
}

Async<void> add_owners(Session& source, const Exclusions& excluded, Additions& additions) {
    PGHERD_CO_TRY(const sql::Table members, co_await source.query(with_relations(excluded) + kOwnedMembers));
    for (std::size_t row = 0; row < members.rows.size(); ++row) {
        const std::string object = members.at(row, "type") + " " + members.at(row, "identity");
        additions.push_back({"OWNER OF", object, Stage::before_rows,
                             fmt::format("ALTER {} OWNER TO {}", object, members.at(row, "owner")),
                             fmt::format("ALTER {} OWNER TO CURRENT_USER", object),
                             "3079 " + members.at(row, "extension")});
    }
    co_return Status{};
}

Async<void> add_validations(Session& source, const Exclusions& excluded, Additions& additions) {
    PGHERD_CO_TRY(const sql::Table checks, co_await source.query(with_relations(excluded) + kValidInChild));
    for (std::size_t row = 0; row < checks.rows.size(); ++row) {
        const std::string table = checks.at(row, "relation");
        const std::string name = checks.at(row, "name");
        // VALIDATE CONSTRAINT would read the table during the pause.
        const std::string validate = fmt::format(
            "UPDATE pg_constraint SET convalidated = true WHERE conrelid = {}::regclass AND "
            "quote_ident(conname) = {}",
            quote_literal(table), quote_literal(name));
        additions.push_back({"TABLE CONSTRAINT", fmt::format("{} on {}", name, table), Stage::sealing,
                             validate, "SELECT", "2606 " + checks.at(row, "origin")});
    }
    co_return Status{};
}

Async<void> add_database(Session& source, const std::string& staging, Additions& additions) {
    PGHERD_CO_TRY(
        const std::string properties,
        co_await source.value(fmt::format(kDatabaseProperties, staging,
                                          grants_query(fmt::format("'DATABASE {}'", staging), "datdba",
                                                       "coalesce(datacl, acldefault('d', datdba))"))));
    const std::string reset = fmt::format(kResetDatabase, staging);
    additions.push_back({"DATABASE", "properties", Stage::sealing, reset + "; " + properties, reset});
    PGHERD_CO_TRY(const sql::Table settings, co_await source.query(kDatabaseSettings));
    for (std::size_t row = 0; row < settings.rows.size(); ++row) {
        const std::string role = settings.at(row, "rolname");
        const std::string entry = settings.at(row, "entry");
        const std::string name = setting_name(entry);
        const std::string alter =
            role.empty() ? "ALTER DATABASE " + staging
                         : fmt::format("ALTER ROLE {} IN DATABASE {}", quote_identifier(role), staging);
        additions.push_back(
            {"SETTING",
             fmt::format("{} of {}the database", name, role.empty() ? "" : "role " + role + " in "),
             Stage::sealing, library_check(entry) + with_setting(alter, entry),
             alter + " RESET " + quote_identifier(name)});
    }
    co_return Status{};
}

}  // namespace

Async<Additions> read_additions(Session& source, std::string staging, Exclusions excluded) {
    Additions additions;
    PGHERD_CO_CHECK(co_await add_search_paths(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_owners(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_validations(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_database(source, staging, additions));
    co_return additions;
}

Async<std::string> read_settings_for_writers(Session& source) {
    PGHERD_CO_TRY(const std::string values,
                  co_await source.value(fmt::format(kSettingsOfExpressions, kEffectiveSettings)));
    co_return "DO " + quote_literal(fmt::format(kApplySettings, values));
}

}  // namespace pgherd::importing
