#include "steward/import_sql/catalog.h"

#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr std::string_view kWithRelations = R"(
WITH RECURSIVE excluded(classid, objid) AS (
  SELECT tableoid, oid FROM pg_namespace
    WHERE nspname ~ '^(pg_temp_|pg_toast|pgherd_import$)' OR nspname LIKE ANY ({0}) AND nspname !~ '^(pg_|information_schema$)'
  UNION SELECT c.tableoid, c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm', 'f') AND (relname LIKE ANY ({1}) OR nspname || '.' || relname LIKE ANY ({1}))
  UNION SELECT tableoid, oid FROM pg_extension WHERE extname LIKE ANY ({2}) AND oid >= 16384
  UNION SELECT d.classid, d.objid FROM excluded e, LATERAL (
    SELECT * FROM pg_depend WHERE (refclassid, refobjid) = (e.classid, e.objid) OFFSET 0) d
    WHERE deptype IN ('a', 'i', 'e') OR refclassid = 'pg_namespace'::regclass),
relations AS (
  SELECT c.*, c.oid::regclass::text AS name, config.relid IS NOT NULL AS of_extension, config.filter
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  LEFT JOIN (SELECT unnest(extconfig) AS relid, unnest(extcondition) AS filter FROM pg_extension) config ON relid = c.oid
  WHERE relkind IN ('r', 'p', 'm', 'S') AND nspname !~ '^(pg_|information_schema$)'
    AND (c.tableoid, c.oid) NOT IN (TABLE excluded)
    AND (config.relid IS NOT NULL OR NOT EXISTS (
      SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'))) )";

// A publisher sends no generated columns. Since PostgreSQL 18 it refuses to update a table whose replica
// identity includes one. A type's own hash is faster than that of its text, but it suits only types whose
// equal values are identical. The binary format of COPY is faster than text, but only some built-in types
// have the same one in all versions.
constexpr std::string_view kTablesQuery = R"(
SELECT c.oid, name, filter, of_extension, relpersistence, coalesce(pg_table_size(c.oid), 0) AS bytes,
  {} AS lacks_identity, {} AS former_identity, a.columns, a.row_hashes, a.key, a.versions, a.portable,
  a.generated_key OR (a.generated AND (a.key IS NULL OR relreplident IN ('f', 'n'))
                      AND current_setting('server_version_num')::int >= 180000) AS generated_key,
  a.generated AND EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid >= 16384 AND (classid, objid) IN (
    SELECT 'pg_class'::regclass::oid, c.oid UNION ALL SELECT tableoid, oid FROM pg_attrdef WHERE adrelid = c.oid)) OR a.names_objects AS may_drift
FROM relations c
LEFT JOIN pg_index i ON indrelid = c.oid AND indisvalid AND indimmediate
  AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END,
LATERAL (
  SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = '') AS columns,
    string_agg(hash, ', ' ORDER BY attnum) FILTER (WHERE attgenerated <> 'v') AS row_hashes,
    string_agg(hash, ', ' ORDER BY attnum) FILTER (WHERE in_key) AS key,
    bool_and(atttypid = ANY ('{{bool,int2,int4,int8,float4,float8,numeric,text,varchar,bpchar,bytea,uuid,json,jsonb,inet,date,time,timestamp,timestamptz}}'::regtype[]))
      FILTER (WHERE attgenerated = '') AS portable,
    bool_or(format_type(atttypid, NULL) ~ '^reg') AS names_objects,
    bool_or(attgenerated <> '') AS generated, bool_or(attgenerated <> '' AND in_key) AS generated_key,
    coalesce(string_agg(attnum || ':' || pg_attribute.xmin, ' ' ORDER BY attnum), '') AS versions
  FROM pg_attribute, LATERAL (SELECT attnum = ANY ((i.indkey::int2[])[0:indnkeyatts - 1]) AS in_key, format(CASE
    WHEN atttypid = ANY ('{{int2,int4,int8}}'::regtype[]) THEN 'hashint8extended(%s, 0)'
    WHEN atttypid = '"char"'::regtype THEN 'hashint8extended(%s::int, 0)'
    WHEN atttypid = ANY ('{{text,varchar}}'::regtype[]) THEN 'hashtextextended(%s COLLATE "C", 0)'
    WHEN atttypid = ANY ('{{bool,date,timestamp,timestamptz,uuid,bytea}}'::regtype[]) THEN 'hash_array_extended(ARRAY[%s], 0)'
    ELSE 'hashtextextended(concat(%1$s) COLLATE "C", num_nulls(%1$s))' END, '"' || replace(attname, '"', '""') || '"') AS hash) k
  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) a
WHERE relkind = 'r' ORDER BY bytes DESC, name)";

// `condition` leaves out what is temporary or excluded. `lasting` has the other relations.
struct WatchedCatalog {
    std::string_view name;
    std::string_view condition = "(tableoid, oid) NOT IN (TABLE excluded)";
};
constexpr auto kWatchedCatalogs = std::to_array<WatchedCatalog>({
    {"pg_attribute", "attrelid IN (SELECT oid FROM lasting)"},
    {"pg_index", "indrelid IN (SELECT oid FROM lasting)"},
    {"pg_inherits", "inhrelid IN (SELECT oid FROM lasting)"},
    {"pg_sequence", "seqrelid IN (SELECT oid FROM lasting)"},
    {"pg_foreign_table", "ftrelid IN (SELECT oid FROM lasting)"},
    {"pg_depend",
     "deptype = 'e' OR deptype = 'a' AND classid = 'pg_class'::regclass AND objid IN (SELECT oid FROM "
     "lasting)"},
    {"pg_description",
     "classoid <> 'pg_largeobject'::regclass AND (classoid, objoid) NOT IN (TABLE excluded)"},
    {"pg_publication", "pubname !~ '^pgherd_import_'"},
    {"pg_publication_rel", "prpubid IN (SELECT oid FROM pg_publication WHERE pubname !~ '^pgherd_import_')"},
    {"pg_db_role_setting",
     "setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))"},
    {"pg_seclabel", "true"},
    {"pg_ts_config_map", "true"},
    {"pg_attrdef"},
    {"pg_policy"},
    {"pg_rewrite"},
    {"pg_trigger"},
    {"pg_constraint"},
    {"pg_namespace"},
    {"pg_proc"},
    {"pg_type"},
    {"pg_am"},
    {"pg_amop"},
    {"pg_amproc"},
    {"pg_cast"},
    {"pg_collation"},
    {"pg_conversion"},
    {"pg_default_acl"},
    {"pg_enum"},
    {"pg_event_trigger"},
    {"pg_extension"},
    {"pg_foreign_data_wrapper"},
    {"pg_foreign_server"},
    {"pg_language"},
    {"pg_opclass"},
    {"pg_operator"},
    {"pg_opfamily"},
    {"pg_statistic_ext"},
    {"pg_transform"},
    {"pg_ts_config"},
    {"pg_ts_dict"},
    {"pg_ts_parser"},
    {"pg_ts_template"},
});

// Mostly the versions of catalog rows. TRUNCATE and REFRESH write to pg_class, so there it takes the columns.
// pg_publication_namespace does not exist in all versions, so its rows are found in pg_depend.
std::string stamp_query(const Exclusions& excluded) {
    std::string query = with_relations(excluded) + R"(,
lasting AS (SELECT * FROM pg_class WHERE oid >= 16384 AND relnamespace <> 'pg_toast'::regnamespace AND (tableoid, oid) NOT IN (TABLE excluded))
SELECT count(*) || ' ' || sum(part) FROM (
  SELECT hashtextextended(ROW(oid, relname, relnamespace, relowner, relam, reltablespace, relpersistence, relrowsecurity,
    relforcerowsecurity, relreplident, relacl, reloptions, relpartbound)::text, 0) FROM lasting
  UNION ALL SELECT hashtextextended(ROW(datdba, datconnlimit, datistemplate, datacl, shobj_description(oid, 'pg_database'))::text, 0)
    FROM pg_database WHERE datname = current_database()
  UNION ALL SELECT hashtextextended(m::text, 0) FROM pg_user_mappings m
  UNION ALL SELECT objid::bigint FROM pg_depend WHERE classid = to_regclass('pg_publication_namespace')
  UNION ALL SELECT hashtextextended(ROW(oid, rolname)::text, 0) FROM pg_roles WHERE oid IN (SELECT refobjid FROM pg_shdepend
    WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND (classid, objid) NOT IN (TABLE excluded)))";
    for (const WatchedCatalog& catalog : kWatchedCatalogs)
        query += fmt::format(" UNION ALL SELECT xmin::text::bigint FROM {} WHERE {}", catalog.name,
                             catalog.condition);
    return query + ") parts(part)";
}

constexpr const char* kUserObject = R"(
SELECT pg_describe_object(classid, o.oid, 0) FROM (
  SELECT 'pg_class'::regclass AS classid, oid, relnamespace AS schema FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'S', 'f')
  UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc) o JOIN pg_namespace n ON n.oid = schema
WHERE nspname !~ '^(pg_|information_schema$|pgherd(_import)?$)'
  AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = o.classid AND objid = o.oid AND deptype = 'e')
UNION ALL SELECT 'large object ' || oid FROM pg_largeobject_metadata LIMIT 1)";

}  // namespace

std::string like_patterns(const std::vector<std::string>& patterns) {
    std::vector<std::string> literals;
    for (const std::string& pattern : patterns) {
        std::string like;
        for (const char c : pattern) {
            if (c == '%' || c == '_' || c == '\\') like += '\\';
            if (c != '"') like += c == '*' ? '%' : c;
        }
        // The session passes text on unconverted.
        literals.push_back(fmt::format("convert_from(decode('{}', 'base64'), 'UTF8')", base64_encode(like)));
    }
    return fmt::format("ARRAY[{}]::text[]", join(literals, ", "));
}

std::string with_relations(const Exclusions& excluded) {
    return fmt::format(kWithRelations, like_patterns(excluded.schemas), like_patterns(excluded.tables),
                       like_patterns(excluded.extensions));
}

std::string SourceTable::copy_out() const {
    if (!filter.empty())
        return fmt::format("COPY (SELECT {} FROM ONLY {} {}) TO STDOUT", columns, name, filter);
    return fmt::format("COPY {} {} TO STDOUT {}", name, columns.empty() ? "" : "(" + columns + ")",
                       binary ? "(FORMAT binary)" : "");
}

std::string SourceTable::copy_in(bool freeze) const {
    return fmt::format("COPY {} {} FROM STDIN (FORMAT {}, FREEZE {})", name,
                       columns.empty() ? "" : "(" + columns + ")", binary ? "binary" : "text", freeze);
}

Async<std::vector<SourceTable>> read_tables(Session& source, const Record& record) {
    const bool online = !record.offline;
    PGHERD_CO_TRY(const sql::Table found,
                  co_await source.query(with_relations(record.excluded) +
                                            fmt::format(kTablesQuery, kLacksIdentity, kFormerIdentity),
                                        std::chrono::minutes(5)));
    std::vector<SourceTable> tables;
    for (std::size_t row = 0; row < found.rows.size(); ++row) {
        const auto text = [&](std::string_view column) { return found.at(row, column); };
        using enum SourceTable::Late;
        const SourceTable::Late late = text("of_extension") == "t"               ? of_extension
                                       : online && text("relpersistence") == "u" ? unlogged
                                       : online && text("generated_key") == "t"  ? generated_key
                                                                                 : no;
        tables.push_back({.oid = text("oid"),
                          .name = text("name"),
                          .columns = text("columns"),
                          .row_hashes = text("row_hashes"),
                          .key_hashes = text("key"),
                          .filter = text("filter"),
                          .bytes = parse_int(text("bytes")).value_or(0),
                          .late = late,
                          .lacks_identity = text("lacks_identity") == "t",
                          // Another version of an extension may give its table other types.
                          .binary = text("portable") == "t" && late != of_extension,
                          .may_drift = text("may_drift") == "t",
                          .former_identity = text("former_identity"),
                          .incarnation = fmt::format("{} {} {}", text("oid"), late == no, text("versions"))});
    }
    co_return tables;
}

Async<std::string> read_stamp(Session& source, Exclusions excluded) {
    return source.value(stamp_query(excluded));
}

Async<std::vector<std::string>> missing_tablespaces(Session& source, Session& cluster) {
    PGHERD_CO_TRY(const auto used,
                  co_await source.column(
                      "SELECT spcname FROM pg_tablespace WHERE oid IN (SELECT reltablespace FROM pg_class)"));
    co_return co_await cluster.column(
        fmt::format("SELECT unnest({}) EXCEPT SELECT spcname FROM pg_tablespace", name_array(used)));
}

Async<std::string> find_user_object(Session& session) {
    return session.value(kUserObject);
}

std::string grants_query(std::string_view object, std::string_view owner, std::string_view acl) {
    return fmt::format(
        "SELECT format('REVOKE ALL ON %s FROM PUBLIC, %s', {0}, {1}::regrole) || "
        "coalesce(string_agg(format('; GRANT %s ON %s TO %s%s', privilege_type, {0}, CASE grantee WHEN 0 "
        "THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' "
        "END), ''), '') FROM aclexplode({2})",
        object, owner, acl);
}

}  // namespace pgherd::importing
