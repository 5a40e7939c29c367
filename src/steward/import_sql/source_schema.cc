#include "steward/import_sql/source_schema.h"

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "postgres/host/binaries.h"
#include "postgres/host/child.h"
#include "steward/import_plan/record.h"
#include "steward/import_plan/settings.h"
#include "steward/import_sql/inventory.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {
namespace {

constexpr int kAttemptsAgainstDdl = 4;
constexpr std::size_t kLargestDump = std::size_t{256} << 20U;

// Its statements must mean the same in the sessions of Sides::writer().
constexpr const char* kDumpSettings =
    " -c standard_conforming_strings=on -c quote_all_identifiers=off -c lc_monetary=C -c TimeZone=UTC0";

// pg_dump takes a quoted name literally.
constexpr std::string_view kExcludedNames = R"(
SELECT format('--exclude-schema="%s"', replace(nspname, '"', '""')) FROM pg_namespace
  WHERE nspname !~ '^pg_' AND ('pg_namespace'::regclass::oid, oid) IN (TABLE excluded)
UNION ALL SELECT format('--exclude-table="%s"."%s"', replace(nspname, '"', '""'), replace(relname, '"', '""'))
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
  AND ('pg_class'::regclass::oid, c.oid) IN (TABLE excluded) AND ('pg_namespace'::regclass::oid, n.oid) NOT IN (TABLE excluded))";
constexpr std::string_view kExcludedExtensions =
    "SELECT extname FROM pg_extension WHERE ('pg_extension'::regclass::oid, oid) IN (TABLE excluded)";
// pg_dump cannot exclude an extension, so it dumps the privileges on its objects. A name that also belongs to
// an object which is imported, such as another overload, is not listed.
constexpr std::string_view kExcludedMembers = R"(
SELECT nspname || '.' || name FROM (
  SELECT tableoid, oid, pronamespace, proname FROM pg_proc UNION ALL SELECT tableoid, oid, relnamespace, relname FROM pg_class
  UNION ALL SELECT tableoid, oid, typnamespace, typname FROM pg_type) objects(classid, objid, schema, name)
JOIN pg_namespace n ON n.oid = schema GROUP BY 1 HAVING bool_and((classid, objid) IN (TABLE excluded)))";

// Dropping an attribute and adding it again changes the values of a type, and not its definition.
constexpr const char* kDroppedAttributes = R"(
SELECT reltype, string_agg(attnum::text, ' ' ORDER BY attnum) AS numbers FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
WHERE relkind = 'c' AND attisdropped GROUP BY 1)";

constexpr std::string_view kLockedRelation = R"(
SELECT name FROM relations r JOIN pg_locks ON relation = r.oid WHERE mode = 'AccessExclusiveLock'
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) LIMIT 1)";

// What a copy needs of its source database beyond a dump of the schema.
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

// The owner, the privileges and the settings of the database, for `staging`; the owners of the objects of
// extensions; and the validity of inherited checks. Also a search_path for each function that a table or an
// index calls and that relies on the session's, until the copy is sealed.
Async<Additions> read_additions(Session& source, std::string staging, Exclusions excluded) {
    Additions additions;
    PGHERD_CO_CHECK(co_await add_search_paths(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_owners(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_validations(source, excluded, additions));
    PGHERD_CO_CHECK(co_await add_database(source, staging, additions));
    co_return additions;
}

// A statement that gives a session those settings of the source database on which users' expressions may
// depend. None of them changes how the import's values are read.
Async<std::string> read_settings_for_writers(Session& source) {
    PGHERD_CO_TRY(const std::string values,
                  co_await source.value(fmt::format(kSettingsOfExpressions, kEffectiveSettings)));
    co_return "DO " + quote_literal(fmt::format(kApplySettings, values));
}

// False if there was none.
Async<bool> await_exclusive_locks(const Transfer& transfer, Session& source) {
    for (bool waited = false;; waited = true) {
        PGHERD_CO_TRY(const std::string name, co_await source.value(with_relations(transfer.record.excluded) +
                                                                    std::string(kLockedRelation)));
        if (name.empty()) co_return waited;
        transfer.progress.wait(
            fmt::format("waiting for an exclusive lock on {} on the source to be released", to_utf8(name)),
            "The import continues once that transaction has ended.");
        co_await pause_for(std::chrono::milliseconds(200));
    }
}

Async<void> read_in_snapshot(const Transfer& transfer, Session& source, const Database& database,
                             bool tablespaces, SourceSchema& schema) {
    const Exclusions excluded = transfer.record.excluded;
    const std::string with = with_relations(excluded);
    PGHERD_CO_TRY(schema.snapshot,
                  co_await source.value(
                      "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot()"));
    PGHERD_CO_TRY(schema.stamp, co_await read_stamp(source, excluded));
    PGHERD_CO_TRY(auto options, co_await source.column(with + std::string(kExcludedNames)));
    options.push_back("--snapshot=" + schema.snapshot);
    options.emplace_back("--lock-wait-timeout=500");  // see kBriefLockWaits
    PGHERD_CO_TRY(auto login, transfer.source_login(database.name));
    PGHERD_CO_TRY(const auto entries, co_await dump_schema(transfer, std::move(login), std::move(options)));
    PGHERD_CO_TRY(schema.tables, co_await read_tables(source, transfer.record));
    SchemaFacts facts{.tablespaces = tablespaces};
    for (const SourceTable& table : schema.tables)
        facts.tables[table.oid] = {table.incarnation, table.late == SourceTable::Late::no,
                                   table.former_identity};
    PGHERD_CO_TRY(const sql::Table types, co_await source.query(kDroppedAttributes));
    for (std::size_t row = 0; row < types.rows.size(); ++row)
        facts.dropped_attributes[types.at(row, "reltype")] = types.at(row, "numbers");
    PGHERD_CO_TRY(
        facts.owner_of_public,
        co_await source.value("SELECT pg_get_userbyid(nspowner) FROM pg_namespace WHERE nspname = 'public'"));
    PGHERD_CO_TRY(facts.excluded_extensions, co_await source.column(with + std::string(kExcludedExtensions)));
    if (!facts.excluded_extensions.empty()) {
        PGHERD_CO_TRY(const Names members, co_await source.column(with + std::string(kExcludedMembers)));
        for (const std::string& name : members) facts.excluded_members.insert(plain_name(name));
    }
    PGHERD_CO_TRY(facts.additions, co_await read_additions(source, database.staging, excluded));
    schema.objects = schema_of(entries, facts);
    PGHERD_CO_TRY(schema.settings, co_await read_settings_for_writers(source));
    PGHERD_CO_TRY(schema.inventory, co_await read_database_inventory(source, excluded));
    co_return Status{};
}

}  // namespace

Async<std::vector<ArchiveEntry>> dump_schema(const Transfer& transfer, sql::ConnectionParameters login,
                                             std::vector<std::string> options) {
    const steward::Settings& settings = transfer.tools.settings;
    PGHERD_CO_TRY(const auto identity, transfer.tools.identity());
    PGHERD_CO_TRY(const auto binaries,
                  postgres::find_binaries(settings.agent.postgres, transfer.tools.data_major()));
    login["options"] += kDumpSettings;
    // The dump has the options of user mappings. A check may run beside an import.
    const postgres::TemporaryFile file(
        fmt::format("{}/import-{}.dump", settings.directory, transfer.scratch.empty() ? "schema" : "check"));
    PGHERD_CO_CHECK(postgres::make_directory(identity, settings.directory));
    PGHERD_CO_CHECK(postgres::write_file(identity, file.path(), "", 0600, Sync::later));
    postgres::ChildSpec spec{
        .environment = postgres::tool_environment(
            identity, {"LC_ALL=C", "PGPASSWORD=" + std::exchange(login["password"], {})})};
    spec.argv = {binaries.path("pg_dump"),
                 "--schema-only",
                 "--format=custom",
                 "--no-subscriptions",
                 "--no-sync",
                 "--no-password",
                 "--file=" + file.path(),
                 "--dbname=" + sql::conninfo_text(login)};
    spec.argv.insert(spec.argv.end(), options.begin(), options.end());
    PGHERD_CO_TRY(const auto result, co_await postgres::run_child(identity, std::move(spec), Instant::max()));
    if (!result.succeeded()) co_return fail(to_utf8(result.describe()));
    PGHERD_CO_TRY(const std::string archive, read_file(file.path(), "the dump of the schema", kLargestDump));
    co_return read_archive(archive);
}

Async<SourceSchema> read_source_schema(const Transfer& transfer, Session& source, Database database,
                                       bool tablespaces) {
    for (int attempt = 1;; ++attempt) {
        SourceSchema schema;
        const Status read = co_await read_in_snapshot(transfer, source, database, tablespaces, schema);
        if (read) co_return schema;
        if (!source.ok() || attempt == kAttemptsAgainstDdl) co_return std::unexpected(read.error());
        PGHERD_CO_CHECK(co_await source.run("ROLLBACK"));
        PGHERD_CO_TRY(const bool waited, co_await await_exclusive_locks(transfer, source));
        if (waited) --attempt;
    }
}

}  // namespace pgherd::importing
