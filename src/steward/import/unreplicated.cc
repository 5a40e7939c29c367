#include "steward/import/unreplicated.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr std::size_t kSequencesPerQuery = 200;
constexpr std::int64_t kCostOfLargeObject = 4096;  // bytes that take as long as creating one

// Each has at least one piece. 262144 is INV_READ.
constexpr const char* kLargeObjectPieces = R"(
COPY (SELECT m.oid, start, lo_get(m.oid, start, 262144) FROM pg_largeobject_metadata m,
  LATERAL (SELECT lo_lseek64(fd, 0, 2) AS size, lo_close(fd) FROM lo_open(m.oid, 262144) fd) measured,
  generate_series(0, greatest(size - 1, 0), 262144) start) TO STDOUT)";

constexpr const char* kLargeObjectTables = R"(
DROP TABLE IF EXISTS pg_temp.pieces, pg_temp.statements;
CREATE TEMP TABLE pieces (id oid, start bigint, data bytea);
CREATE TEMP TABLE statements (statement text);
CREATE OR REPLACE FUNCTION pg_temp.put_piece() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF NEW.start = 0 THEN PERFORM lo_create(NEW.id); END IF;
  PERFORM lo_put(NEW.id, NEW.start, NEW.data);
  RETURN NULL;
END $$;
CREATE TRIGGER put BEFORE INSERT ON pg_temp.pieces FOR EACH ROW EXECUTE FUNCTION pg_temp.put_piece();
ALTER TABLE pg_temp.pieces ENABLE ALWAYS TRIGGER put)";

constexpr std::string_view kLargeObjectProperties = R"(
COPY (SELECT concat_ws('; ', format('ALTER LARGE OBJECT %s OWNER TO %s', m.oid, lomowner::regrole),
  CASE WHEN lomacl IS NOT NULL THEN ({}) END,
  'COMMENT ON LARGE OBJECT ' || m.oid || ' IS ' || quote_literal(obj_description(m.oid, 'pg_largeobject')))
FROM pg_largeobject_metadata m) TO STDOUT)";

// Each statement takes a lock, and the lock table is limited.
std::string execute_each(std::string_view query) {
    return fmt::format(
        "DO $$ DECLARE one text; done bigint = 0; BEGIN FOR one IN {} LOOP EXECUTE one; done = done + 1; IF "
        "done % 500 = 0 THEN COMMIT; END IF; END LOOP; END $$",
        query);
}

constexpr const char* kViewsStamp = R"(
SELECT coalesce(sum(hashtextextended(ROW(oid, relfilenode, pg_stat_get_tuples_inserted(oid),
  pg_stat_get_tuples_deleted(oid))::text, 0))::text, '') FROM pg_class WHERE relkind = 'm')";

// A view comes after those that it reads, directly or not.
constexpr const char* kViewsInOrder = R"(
WITH RECURSIVE uses AS (
  SELECT DISTINCT ev_class AS view, refobjid AS used FROM pg_rewrite r JOIN pg_depend ON objid = r.oid
  WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND refobjid <> ev_class AND ev_type = '1'),
levels(oid, level) AS (
  SELECT oid, 0 FROM pg_class WHERE relkind = 'm'
  UNION SELECT view, level + 1 FROM levels JOIN uses ON used = oid WHERE level < 100)
SELECT oid::regclass AS name, relispopulated FROM levels JOIN pg_class USING (oid) WHERE relkind = 'm'
GROUP BY 1, 2 ORDER BY max(level))";

}  // namespace

std::optional<api::ImportFinding> LateData::excess(const std::string& database, const Limits& limits) const {
    if (bytes <= limits.max_pause_data) return std::nullopt;
    std::vector<std::string> names;
    if (large_objects > 0) names.push_back(fmt::format("{} large objects", large_objects));
    for (const SourceTable& table : tables)
        names.push_back(fmt::format("{} ({})", table.name, size_text(table.bytes)));
    return api::ImportFinding{
        true,
        fmt::format(
            "database \"{}\": {} can only be copied while writes are stopped, and the limit is {}: {}",
            database, size_text(bytes), size_text(limits.max_pause_data), name_list(names)),
        "Accept a longer pause with a higher --max-pause-data, empty these tables or make them logged, or "
        "import offline."};
}

Async<LateData> read_late_data(Session& source, std::vector<SourceTable> tables) {
    std::erase_if(tables, [](const SourceTable& table) { return table.late == SourceTable::Late::no; });
    PGHERD_CO_TRY(
        const sql::Table objects,
        co_await source.query(
            "SELECT count(*), pg_relation_size('pg_largeobject') AS bytes FROM pg_largeobject_metadata"));
    LateData late{.tables = std::move(tables),
                  .large_objects = parse_int(objects.at(0, "count")).value_or(0)};
    if (late.large_objects > 0)
        late.bytes = parse_int(objects.at(0, "bytes")).value_or(0) + late.large_objects * kCostOfLargeObject;
    // An extension's filter usually leaves out nearly all rows, as with PostGIS's reference systems.
    for (SourceTable& table : late.tables) {
        if (!table.filter.empty()) {
            const auto size = co_await source.value(
                fmt::format("SELECT coalesce(sum(pg_column_size(ROW({}))), 0) FROM ONLY {} {}", table.columns,
                            table.name, table.filter));
            if (size) table.bytes = parse_int(*size).value_or(table.bytes);
        }
        late.bytes += table.bytes;
    }
    co_return late;
}

// TRUNCATE would fail for a table that a foreign key refers to.
Async<void> copy_late_tables(Link& link, std::vector<SourceTable> tables) {
    for (const SourceTable& table : tables) {
        const Status copied = co_await link.target.copy_from(
            link.source, table.copy_out(),
            fmt::format("DELETE FROM ONLY {} {}; {}", table.name, table.filter, table.copy_in()));
        if (!copied)
            co_return std::unexpected(
                with_context(copied.error(), "cannot copy table " + to_utf8(table.name)));
    }
    co_return Status{};
}

Async<void> copy_large_objects(Link& link) {
    PGHERD_CO_CHECK(co_await link.target.run(
        execute_each("SELECT format('SELECT lo_unlink(%s)', oid) FROM pg_largeobject_metadata"), kNoLimit));
    PGHERD_CO_TRY(const std::string any,
                  co_await link.source.value("SELECT oid FROM pg_largeobject_metadata LIMIT 1"));
    if (any.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await link.target.run(kLargeObjectTables));
    PGHERD_CO_CHECK(
        co_await link.target.copy_from(link.source, kLargeObjectPieces, "COPY pg_temp.pieces FROM STDIN"));
    PGHERD_CO_CHECK(co_await link.target.copy_from(
        link.source,
        fmt::format(kLargeObjectProperties, grants_query("'LARGE OBJECT ' || m.oid", "lomowner", "lomacl")),
        "COPY pg_temp.statements FROM STDIN"));
    co_return co_await link.target.run(execute_each("SELECT statement FROM pg_temp.statements"), kNoLimit);
}

// pg_sequences has no value for a sequence that was set but not used since, so each one is read.
Async<void> copy_sequences(Link& link) {
    PGHERD_CO_TRY(const auto names,
                  co_await link.source.column(std::string(kWithRelations) +
                                              "SELECT name FROM relations WHERE relkind = 'S'"));
    for (std::size_t at = 0; at < names.size();) {
        std::vector<std::string> reads;
        for (; at < names.size() && reads.size() < kSequencesPerQuery; ++at)
            reads.push_back(fmt::format("SELECT format('(%L, %s, %L)', {}, last_value, is_called) FROM {}",
                                        quote_literal(names[at]), names[at]));
        PGHERD_CO_TRY(const auto states, co_await link.source.column(join(reads, " UNION ALL ")));
        PGHERD_CO_CHECK(co_await link.target.run(
            fmt::format("SELECT count(setval(name::regclass, value::bigint, called::boolean)) FROM (VALUES "
                        "{}) states(name, value, called)",
                        join(states, ", "))));
    }
    co_return Status{};
}

Async<void> refresh_views(Import& import, Link& link) {
    PGHERD_CO_TRY(const std::string stamp, co_await link.source.value(kViewsStamp));
    if (stamp == import.database(link.database.staging).views) co_return Status{};
    PGHERD_CO_TRY(const sql::Table views, co_await link.source.query(kViewsInOrder));
    for (std::size_t row = 0; row < views.rows.size(); ++row) {
        const std::string name = views.at(row, "name");
        import.progress =
            fmt::format("refreshing materialized view {} of \"{}\"", to_utf8(name), link.database.name);
        // The view's query runs as its owner, and may depend on the usual settings.
        const Status refreshed = co_await link.target.run(
            fmt::format("SET LOCAL row_security = on; SET LOCAL TimeZone TO DEFAULT; REFRESH MATERIALIZED "
                        "VIEW {0} {1}",
                        name, views.at(row, "relispopulated") == "t" ? "; ANALYZE " + name : "WITH NO DATA"),
            kNoLimit);
        if (!refreshed)
            co_return std::unexpected(
                with_context(refreshed.error(), fmt::format("cannot refresh materialized view {} of \"{}\"",
                                                            to_utf8(name), link.database.name)));
    }
    co_return co_await import.ledger.change_database(link.database.staging,
                                                     [&](Database& one) { one.views = stamp; });
}

}  // namespace pgherd::importing
