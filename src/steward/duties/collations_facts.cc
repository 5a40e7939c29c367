#include "steward/duties/collations_facts.h"

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

// An index depends on the collations of its columns, unless it compares bytes; on those that its expressions
// and its predicate work with; and on those inside a range, a row or jsonb, which its columns do not name.
// 100 is the default collation, and 16384 the first OID of users' objects.
constexpr std::string_view kCollationsQuery = R"(
WITH indexes AS (
 SELECT i.* FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
 WHERE i.indexrelid >= 16384 AND i.indisready AND c.relkind = 'i' AND c.relpersistence <> 't'
), uses (index, oid) AS (
 SELECT indexrelid, k.oid FROM indexes, unnest(indcollation::oid[], indclass::oid[]) k (oid, class), pg_opclass o
  WHERE o.oid = k.class AND o.opcname NOT LIKE '%pattern_ops'
 UNION SELECT indexrelid, found[1]::oid FROM indexes, regexp_matches(concat(indexprs, indpred), ':inputcollid (\d+)', 'g') found
 UNION SELECT indexrelid, coalesce(r.rngcollation, field.attcollation, CASE WHEN t.oid = 'jsonb'::regtype THEN 100::oid END)
  FROM indexes JOIN pg_attribute a ON a.attrelid = indexrelid AND a.attnum <= indnkeyatts JOIN pg_type t ON t.oid = a.atttypid
  LEFT JOIN pg_range r ON t.oid IN (r.rngtypid, r.rngmultitypid) LEFT JOIN pg_attribute field ON field.attrelid = t.typrelid
), named AS (
 SELECT *, format('%s.%I', collnamespace::regnamespace, collname) AS name,
  CASE WHEN collnamespace = 'pg_catalog'::regnamespace THEN collname END AS built_in
 FROM pg_collation WHERE collversion IS NOT NULL
), collations (oid, name, built_in, recorded, actual, versioned) AS MATERIALIZED (
 SELECT 100::oid, s.name, s.built_in, {} FROM pg_database d LEFT JOIN LATERAL (
  SELECT * FROM named WHERE built_in IS NOT NULL AND collprovider = 'c' AND collencoding = d.encoding
   AND translate(lower(collcollate), '-', '') = translate(lower(d.datcollate), '-', '')
  ORDER BY collname = collcollate DESC, collname LIMIT 1) s ON true
 WHERE d.datname = current_database()
 UNION ALL SELECT oid, name, built_in, collversion, pg_collation_actual_version(oid), true FROM named
 WHERE oid IN (SELECT oid FROM uses) AND oid <> 100
)
SELECT c.*, u.index::regclass AS index, i.indisexclusion AS excludes
FROM collations c LEFT JOIN uses u ON u.oid = c.oid AND c.recorded <> c.actual LEFT JOIN pg_index i ON i.indexrelid = u.index
ORDER BY c.oid)";

constexpr std::string_view kVersionsOfDatabase =
    "d.datcollversion, pg_database_collation_actual_version(d.oid), "
    "pg_database_collation_actual_version(d.oid) IS NOT NULL";
constexpr std::string_view kVersionsOfStandIn =
    R"(s.collversion, pg_collation_actual_version(s.oid), d.datcollate !~* '^(posix|c|c\..*)$')";

}  // namespace

Async<care::DatabaseCollations> read_collations(sql::Connection& session, int major, Instant deadline) {
    const bool has_own = major >= care::kFirstWithDatabaseVersions;
    std::string query = fmt::format(kCollationsQuery, has_own ? kVersionsOfDatabase : kVersionsOfStandIn);
    PGHERD_CO_TRY(const sql::Table seen, co_await session.query(std::move(query), deadline));
    care::DatabaseCollations database;
    for (std::size_t row = 0; row < seen.rows.size(); ++row) {
        if (row == 0 || seen.at(row, "oid") != seen.at(row - 1, "oid"))
            database.collations.push_back({.is_default = row == 0,
                                           .name = seen.at(row, "name"),
                                           .built_in = seen.at(row, "built_in"),
                                           .recorded = seen.at(row, "recorded"),
                                           .actual = seen.at(row, "actual"),
                                           .indexes = {}});
        if (std::string index = seen.at(row, "index"); !index.empty())
            database.collations.back().indexes.push_back({std::move(index), seen.at(row, "excludes") == "t"});
    }
    if (seen.at(0, "versioned") == "t" && seen.at(0, "recorded").empty())
        database.unknown = "PostgreSQL has not recorded a collation version for its locale";
    co_return database;
}

Async<care::CollationVersions> read_built_in_versions(sql::Connection& session, Instant deadline) {
    PGHERD_CO_TRY(
        const sql::Table seen,
        co_await session.query("SELECT collname, collversion FROM pg_collation WHERE collversion IS NOT "
                               "NULL AND collnamespace = 'pg_catalog'::regnamespace",
                               deadline));
    care::CollationVersions versions;
    for (std::size_t row = 0; row < seen.rows.size(); ++row)
        versions[seen.at(row, "collname")] = seen.at(row, "collversion");
    co_return versions;
}

}  // namespace pgherd::steward
