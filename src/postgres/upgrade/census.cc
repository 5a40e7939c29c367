#include "postgres/upgrade/census.h"

#include <algorithm>
#include <functional>
#include <numeric>

#include "lib/base/text.h"

namespace pgherd::postgres::upgrade {
namespace {

// From PostgreSQL 17 on, the jobs together restore up to 1000 objects before they commit.
constexpr std::uint64_t kLocksForRestore = 5000;

// OIDs below 16384 belong to objects that initdb creates.
constexpr const char* kCensus = R"(
    SELECT count(*) FILTER (WHERE relkind IN ('r', 'p', 'm')) AS tables, count(*) AS relations,
           (SELECT count(*) FROM pg_largeobject_metadata) AS large_objects,
           (SELECT dattablespace FROM pg_database WHERE datname = current_database()) AS tablespace
    FROM pg_class WHERE oid >= 16384 AND relpersistence <> 't')";

}  // namespace

Async<Census> take_census(sql::Connection& database, Instant deadline) {
    PGHERD_CO_TRY(const sql::Table row, co_await database.query(kCensus, deadline));
    const auto count = [&](std::string_view column) { return parse_uint(row.at(0, column)).value_or(0); };
    co_return Census{.tables = count("tables"),
                     .relations = count("relations"),
                     .large_objects = count("large_objects"),
                     .tablespace = row.at(0, "tablespace")};
}

Census total(const std::vector<Census>& databases) {
    Census sum;
    for (const Census& database : databases) {
        sum.tables += database.tables;
        sum.relations += database.relations;
        sum.large_objects += database.large_objects;
    }
    return sum;
}

// pg_dump locks every table of its database.
std::uint64_t locks_needed(const std::vector<Census>& databases, unsigned jobs) {
    std::vector<std::uint64_t> tables(databases.size());
    std::ranges::transform(databases, tables.begin(), &Census::tables);
    std::ranges::sort(tables, std::greater{});
    tables.resize(jobs);
    return std::accumulate(tables.begin(), tables.end(), kLocksForRestore);
}

}  // namespace pgherd::postgres::upgrade
