#include "cli/writes/verify.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::writes {
namespace {

// The server folds the rows into ranges of consecutive values that are there equally often: a run of a day is
// a few lines.
constexpr const char* kRanges =
    "SELECT min(value), max(value), copies FROM"
    " (SELECT value, count(*) AS copies, value - row_number() OVER (PARTITION BY count(*) ORDER BY value) AS "
    "island"
    "  FROM {} WHERE run = $1 GROUP BY value) AS present"
    " GROUP BY copies, island ORDER BY 1";

Result<std::vector<TableRange>> read_table(const sql::Table& answer) {
    std::vector<TableRange> table;
    for (const auto& row : answer.rows) {
        PGHERD_TRY(const auto from, parse_int(row[0].value_or("")));
        PGHERD_TRY(const auto to, parse_int(row[1].value_or("")));
        PGHERD_TRY(const auto copies, parse_int(row[2].value_or("")));
        table.push_back({{from, to}, copies});
    }
    return table;
}

}  // namespace

std::string quoted_table(const std::string& table) {
    std::vector<std::string> parts = split(table, '.');
    for (std::string& part : parts) part = quote_identifier(part);
    return join(parts, ".");
}

asio::awaitable<Check> check_table(EventLoop& loop, const Options& options, const Expected& expected) {
    const Instant deadline = after(options.wait);
    const std::string sql = fmt::format(fmt::runtime(kRanges), quoted_table(expected.table));
    std::string trouble;
    while (true) {
        HostRace race(loop, options.hosts, options.pace);
        auto connected = co_await race.first(deadline);
        if (!connected)
            co_return fail(ErrorCode::unavailable,
                           fmt::format("cannot check the table: no host accepts writes: {}",
                                       trouble.empty() ? race.troubles() : trouble));
        sql::Connection& connection = *connected->connection;
        auto answer = co_await connection.query(sql, {expected.run}, deadline);
        if (answer) {
            PGHERD_CO_TRY(auto table, read_table(*answer));
            co_return compare(expected.acknowledged, expected.unknown, table);
        }
        trouble = connected->label + ": " + answer.error().message;
        // Class 42 is a missing table or permission, which waiting does not mend.
        if (connection.server_error().sqlstate.starts_with("42"))
            co_return fail(ErrorCode::failed, fmt::format("cannot check the table: {}", trouble));
    }
}

}  // namespace pgherd::writes
