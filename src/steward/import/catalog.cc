#include "steward/import/catalog.h"

#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

// A publisher sends no generated columns. Since PostgreSQL 18 it refuses to update a table whose replica
// identity includes one.
constexpr std::string_view kTablesQuery = R"(
SELECT name, filter, of_extension, relpersistence, relreplident, coalesce(pg_table_size(c.oid), 0) AS bytes,
  {} AS lacks_identity, a.columns, a.key, c.oid || ' ' || a.versions AS incarnation,
  a.generated_key OR (a.generated AND (a.key IS NULL OR relreplident IN ('f', 'n'))
                      AND current_setting('server_version_num')::int >= 180000) AS generated_key,
  c.oid IN (SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid
            WHERE starts_with(pubname, {})) AS published
FROM relations c
LEFT JOIN pg_index i ON indrelid = c.oid AND indisvalid AND indimmediate
  AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END,
LATERAL (
  SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = '') AS columns,
    string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE in_key) AS key,
    bool_or(attgenerated <> '') AS generated, bool_or(attgenerated <> '' AND in_key) AS generated_key,
    coalesce(string_agg(attnum || ':' || pg_attribute.xmin, ' ' ORDER BY attnum), '') AS versions
  FROM pg_attribute, LATERAL (SELECT attnum = ANY ((i.indkey::int2[])[0:indnkeyatts - 1]) AS in_key) k
  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) a
WHERE relkind = 'r' ORDER BY bytes DESC, name)";

struct WatchedCatalog {
    std::string_view name;
    std::string_view relation = {};  // the column that names the relation, which may be temporary
    std::string_view schema = {};    // the same for a schema
};
constexpr auto kWatchedCatalogs = std::to_array<WatchedCatalog>({
    {"pg_attribute", "attrelid"},
    {"pg_attrdef", "adrelid"},
    {"pg_index", "indrelid"},
    {"pg_inherits", "inhrelid"},
    {"pg_policy", "polrelid"},
    {"pg_rewrite", "ev_class"},
    {"pg_sequence", "seqrelid"},
    {"pg_trigger", "tgrelid"},
    {"pg_depend", "classid = 'pg_class'::regclass AND deptype IN ('a', 'e') AND objid"},
    {"pg_constraint", {}, "connamespace"},
    {"pg_namespace", {}, "oid"},
    {"pg_proc", {}, "pronamespace"},
    {"pg_type", {}, "typnamespace"},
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
    {"pg_foreign_table"},
    {"pg_language"},
    {"pg_opclass"},
    {"pg_operator"},
    {"pg_opfamily"},
    {"pg_publication"},
    {"pg_publication_rel"},
    {"pg_seclabel"},
    {"pg_statistic_ext"},
    {"pg_transform"},
    {"pg_ts_config"},
    {"pg_ts_config_map"},
    {"pg_ts_dict"},
    {"pg_ts_parser"},
    {"pg_ts_template"},
});

// Mostly the versions of catalog rows. TRUNCATE and REFRESH write to pg_class, so there it takes the columns.
std::string stamp_query() {
    std::string query = R"(
WITH schemas AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_(temp_|toast)'),
  lasting AS (SELECT * FROM pg_class WHERE oid >= 16384 AND relnamespace IN (TABLE schemas))
SELECT count(*) || ' ' || sum(part) FROM (
  SELECT hashtextextended(ROW(oid, relname, relnamespace, relowner, relam, reltablespace, relpersistence, relrowsecurity,
    relforcerowsecurity, relreplident, relacl, reloptions, relpartbound)::text, 0) FROM lasting
  UNION ALL SELECT hashtextextended(m::text, 0) FROM pg_user_mappings m
  UNION ALL SELECT hashtextextended(ROW(oid, rolname)::text, 0) FROM pg_roles
  UNION ALL SELECT xmin::text::bigint FROM pg_description WHERE classoid <> 'pg_largeobject'::regclass)";
    for (const WatchedCatalog& catalog : kWatchedCatalogs) {
        query += fmt::format(" UNION ALL SELECT xmin::text::bigint FROM {}", catalog.name);
        if (!catalog.relation.empty())
            query += fmt::format(" WHERE {} IN (SELECT oid FROM lasting)", catalog.relation);
        if (!catalog.schema.empty()) query += fmt::format(" WHERE {} IN (TABLE schemas)", catalog.schema);
    }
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

std::string SourceTable::copy_out() const {
    if (!filter.empty())
        return fmt::format("COPY (SELECT {} FROM ONLY {} {}) TO STDOUT", columns, name, filter);
    return fmt::format("COPY {} {} TO STDOUT", name, columns.empty() ? "" : "(" + columns + ")");
}

std::string SourceTable::copy_in() const {
    return fmt::format("COPY {} {} FROM STDIN", name, columns.empty() ? "" : "(" + columns + ")");
}

Async<std::vector<SourceTable>> read_tables(Session& source, std::string publication) {
    PGHERD_CO_TRY(const sql::Table found, co_await source.query(std::string(kWithRelations) +
                                                                    fmt::format(kTablesQuery, kLacksIdentity,
                                                                                quote_literal(publication)),
                                                                std::chrono::minutes(5)));
    std::vector<SourceTable> tables;
    for (std::size_t row = 0; row < found.rows.size(); ++row) {
        const auto text = [&](std::string_view column) { return found.at(row, column); };
        using enum SourceTable::Late;
        tables.push_back({.name = text("name"),
                          .columns = text("columns"),
                          .key = text("key"),
                          .filter = text("filter"),
                          .bytes = parse_int(text("bytes")).value_or(0),
                          .late = text("of_extension") == "t"     ? of_extension
                                  : text("relpersistence") == "u" ? unlogged
                                  : text("generated_key") == "t"  ? generated_key
                                                                  : no,
                          .lacks_identity = text("lacks_identity") == "t",
                          .had_default_identity = text("relreplident") == "d",
                          .published = text("published") == "t",
                          .incarnation = text("incarnation")});
    }
    co_return tables;
}

Async<std::string> read_stamp(Session& source) {
    return source.value(stamp_query());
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
