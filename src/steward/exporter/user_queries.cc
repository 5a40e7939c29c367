#include "steward/exporter/user_queries.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/exporter/collectors.h"

namespace pgherd::exporter {
namespace {

constexpr std::size_t kMostQueryRows = 1000;
constexpr Duration kAllQueries = std::chrono::seconds(4);  // Prometheus waits ten by default

std::string limited(const QueryWish& query) {
    const std::string_view sql =
        std::string_view(query.sql).substr(0, query.sql.find_last_not_of("; \t\r\n") + 1);
    return fmt::format("SELECT * FROM (\n{}\n) AS q WHERE NOT ($1 AND pg_is_in_recovery()) LIMIT {}", sql,
                       kMostQueryRows + 1);
}

Status check_rows(const QueryWish& query, const sql::Table& table) {
    if (table.rows.size() > kMostQueryRows)
        return fail(fmt::format("it returns more than {} rows", kMostQueryRows));
    for (const auto* listed : {&query.labels, &query.counters})
        for (const std::string& column : *listed)
            if (std::ranges::count(table.columns, column) != 1)
                return fail(fmt::format("it must return exactly one column \"{}\"", column));
    std::set<std::vector<std::string>> series;
    for (std::size_t row = 0; row < table.rows.size(); ++row) {
        std::vector<std::string> values;
        values.reserve(query.labels.size());
        for (const std::string& label : query.labels) values.push_back(table.at(row, label));
        if (!series.insert(std::move(values)).second) return fail("two of its rows have the same labels");
    }
    return {};
}

}  // namespace

Status add_query_metrics(Exposition& out, const std::string& name, const QueryWish& query,
                         const sql::Table& table, std::set<std::string>& families) {
    PGHERD_CHECK(check_rows(query, table));
    const std::string prefix = "pg_query_" + name;
    std::set<std::string> own;
    std::vector<std::string> gauges;
    for (const std::string& column : table.columns) {
        if (std::ranges::count(query.labels, column) > 0) continue;
        if (!is_metric_word(column))
            return fail(fmt::format("the column \"{}\" cannot name a metric; rename it with AS", column));
        const std::string family = fmt::format("{}_{}", prefix, column);
        if (families.contains(family) || !own.insert(family).second)
            return fail(fmt::format("the metric {} occurs twice", family));
        if (std::ranges::count(query.counters, column) == 0) gauges.push_back(column);
    }
    families.merge(own);
    const std::string labels = join(query.labels, " ");
    const std::string gauge_list = join(gauges, " ");
    const std::string about = query.help.empty() ? fmt::format("From the query {}", name) : query.help;
    const Collector collector{
        .name = name, .prefix = prefix, .about = about, .labels = labels, .gauges = gauge_list, .sql = {}};
    add_figures(out, collector, std::array{Rows{&table, {}}});
    return {};
}

Async<sql::Table> UserQueries::read(const QueryWish& query, Instant deadline) {
    PGHERD_CO_TRY(const bool has_room, co_await session_.make_room());
    if (!has_room) co_return fail("the server has no connection to spare");
    PGHERD_CO_TRY(const auto session, co_await session_.enter(query.database, "", deadline));
    PGHERD_CO_CHECK(co_await session->query("BEGIN READ ONLY; SET LOCAL search_path = public", deadline));
    PGHERD_CO_TRY(sql::Table table,
                  co_await session->query(limited(query), {query.primary_only ? "true" : "false"}, deadline));
    PGHERD_CO_CHECK(co_await session->query("ROLLBACK", deadline));
    co_return table;
}

std::string UserQueries::failure() const {
    for (const auto& [name, error] : errors_)
        if (!error.empty()) return fmt::format("query {} failed: {}", name, error);
    return {};
}

asio::awaitable<void> UserQueries::collect(Exposition& out) {
    if (queries_.empty()) co_return;
    const Instant deadline = after(kAllQueries);
    std::set<std::string> families;
    std::set<std::string> worked;
    for (const auto& [name, query] : queries_) {
        if (boottime_now() >= deadline || !setbacks_[name].allow_try(boottime_now())) continue;
        const Result<sql::Table> table = co_await read(query, deadline);
        const Status added =
            table ? add_query_metrics(out, name, query, *table, families) : std::unexpected(table.error());
        // Only what has kept the server busy is suspended. A table that is missing may be there at the next
        // scrape.
        setbacks_[name].note(added || (added.error().code != ErrorCode::timeout &&
                                       added.error().sqlstate != sql::kQueryCanceled),
                             boottime_now());
        const std::string error = added ? "" : added.error().message;
        if (std::exchange(errors_[name], error) != error && !added)
            log_.warning("query", fmt::format("query {} failed: {}", name, error));
        if (added) worked.insert(name);
    }
    out.unlisted_family("pg_exporter_query_success", "gauge",
                        "1 if this query of monitoring.queries succeeded.");
    for (const auto& [name, query] : queries_) out.sample(worked.count(name), {{"query", name}});
}

}  // namespace pgherd::exporter
