#include "steward/exporter/table_rounds.h"

#include <algorithm>

#include <fmt/format.h>

#include "steward/exporter/collectors.h"

namespace pgherd::exporter {
namespace {

using namespace std::chrono_literals;

constexpr Duration kVisitPatience = 3s;
constexpr Duration kKeepFigures = 5min;  // of a database that cannot be visited
// Each visit costs the server a process. So many databases are read at each scrape, and each further one
// lets all figures get a little older.
constexpr int kAlwaysFresh = 10;
constexpr Duration kAgePerDatabase = 250ms;

// Gives a row if a login would neither be refused, nor take the owner's last connection, nor wait. A login
// waits for a lock on the database or its catalogs before lock_timeout counts, and it keeps waiting when its
// client has left. So this is asked right before each visit.
constexpr const char* kMayVisit = R"(
SELECT datname, pg_encoding_to_char(encoding) AS encoding FROM pg_database d
WHERE oid = $1 AND datallowconn AND has_database_privilege(oid, 'CONNECT')
  AND (datconnlimit = -1 OR datconnlimit > pg_stat_get_db_numbackends(oid) + 1)
  AND NOT EXISTS (SELECT FROM pg_locks WHERE
    classid = 'pg_database'::regclass AND objid = d.oid AND mode IN ('ShareLock', 'AccessExclusiveLock')
    OR database = d.oid AND relation < 16384 AND mode = 'AccessExclusiveLock'))";

}  // namespace

asio::awaitable<void> TableRounds::hold() {
    held_ = true;
    co_await wait(Instant::max());  // every step of a visit has a deadline
}

Async<void> TableRounds::plan() {
    PGHERD_CO_TRY(const sql::Table listed,
                  co_await session_.query(
                      "SELECT oid, datname FROM pg_database WHERE datallowconn AND NOT datistemplate"));
    const Instant now = boottime_now();
    const Duration fresh = kAgePerDatabase * (int(listed.rows.size()) - kAlwaysFresh);
    auto known = std::exchange(databases_, {});
    std::vector<std::pair<std::optional<Instant>, std::string>> due;
    for (std::size_t row = 0; row < listed.rows.size(); ++row) {
        const std::string oid = listed.at(row, "oid");
        Database& database = databases_[oid] = std::move(known[oid]);
        database.name = listed.at(row, "datname");
        if (database.setbacks.allow_try(now) && (!database.read || now - *database.read >= fresh))
            due.emplace_back(database.read, oid);
    }
    std::ranges::sort(due);
    due_.clear();
    for (auto& [read, oid] : due) due_.push_back(std::move(oid));
    co_return Status();
}

void TableRounds::resume() {
    held_ = false;
    if (!due_.empty() && !std::exchange(going_, true)) tasks_.spawn(go_round());
}

asio::awaitable<void> TableRounds::wait(Instant deadline) {
    while (going_ && boottime_now() < deadline) co_await stopped_.wait(deadline);
}

asio::awaitable<void> TableRounds::go_round() {
    while (!held_ && !due_.empty()) {
        std::string oid = std::move(due_.front());
        due_.pop_front();
        if (const Status visited = co_await visit(std::move(oid)); !visited) due_.clear();
    }
    going_ = false;
    stopped_.notify();
}

// An error is about the server, and ends the round. What is wrong with one database is only logged.
Async<void> TableRounds::visit(std::string oid) {
    PGHERD_CO_TRY(const bool spare, co_await session_.make_room());
    if (!spare) co_return fail("the server has no free connection slots");
    PGHERD_CO_TRY(const sql::Table open, co_await session_.query(kMayVisit, {oid}));
    Database& database = databases_.at(oid);
    if (!open.rows.empty()) {
        auto tables = co_await read_tables(open.at(0, "datname"), open.at(0, "encoding"));
        if (!tables && sql::refused_for_now(tables.error())) co_return std::unexpected(tables.error());
        if (!tables && !database.setbacks.any())
            log_.warning("tables", fmt::format("skipping the tables of database {:?}: {}", database.name,
                                               tables.error().message));
        database.setbacks.note(tables.has_value(), boottime_now());
        if (tables) {
            database.tables = std::move(*tables);
            database.read = boottime_now();
        }
    }
    if (database.read && boottime_now() - *database.read > kKeepFigures) database.tables = {};
    co_return Status();
}

Async<sql::Table> TableRounds::read_tables(std::string name, std::string encoding) {
    const Instant deadline = after(kVisitPatience);
    PGHERD_CO_TRY(const auto guest, co_await session_.enter(std::move(name), std::move(encoding), deadline));
    co_return co_await guest->query(std::string(tables_collector().sql), deadline);
}

void TableRounds::show(Exposition& out, const std::string& server) const {
    std::vector<Rows> parts;
    for (const auto& [oid, database] : databases_)
        if (!database.tables.rows.empty())
            parts.push_back({&database.tables, {{"datname", database.name}, {"server", server}}});
    add_figures(out, tables_collector(), parts);
}

}  // namespace pgherd::exporter
