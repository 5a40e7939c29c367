#include "steward/checks/catch_up.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/host/lineage.h"
#include "steward/checks/vitals_queries.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSettling = 15s;     // A new primary's clients fill its cache first.
constexpr Duration kAfterUpgrade = 1h;  // The duty `upgrade` collects or restores statistics first.
constexpr Duration kLongestRetry = 1h;
constexpr Duration kAnalyzeTime = 1h;
constexpr Duration kLockPoll = 500ms;
constexpr int kQuietRounds = 4;  // before a failure is reported

// Tables up to the OID $2 whose counters are older than $1, the smallest first. Tiny tables and small
// catalogs cannot hide much. The size is taken from the file, because relpages may be stale and
// pg_relation_size() locks the table.
constexpr const char* kStaleTables = R"(
SELECT c.oid::regclass AS name, coalesce((SELECT option_value::boolean FROM pg_options_to_table(reloptions)
  WHERE option_name = 'autovacuum_enabled'), true) AS enabled
FROM pg_class c, pg_stat_file(pg_relation_filepath(c.oid), true) file
WHERE relkind IN ('r', 'm') AND relpersistence <> 't' AND c.oid <= $2::oid AND c.oid <> 'pg_statistic'::regclass
 AND file.size >= CASE WHEN c.oid < 16384 THEN 8388608 ELSE 65536 END
 AND coalesce(greatest(pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid)), '-infinity')
  < to_timestamp($1::int8)
ORDER BY file.size)";

// DROP, RENAME and a copy of a database lock it, and then wait five seconds for its sessions to leave.
constexpr const char* kGiveWay = R"(
SELECT CASE
 WHEN EXISTS (SELECT FROM pg_locks, pg_stat_get_activity($1::int) ours WHERE locktype = 'object' AND classid = 'pg_database'::regclass
  AND objid = ours.datid AND mode IN ('ShareLock', 'AccessExclusiveLock')) THEN pg_terminate_backend($1::int)
 WHEN EXISTS (SELECT FROM pg_stat_get_activity(NULL)
  WHERE CASE WHEN wait_event_type = 'Lock' THEN $1::int = ANY (pg_blocking_pids(pid)) END) THEN pg_cancel_backend($1::int)
END)";

}  // namespace

bool CatchUp::applies() const {
    const auto& vitals = server_.vitals();
    return server_.is_current() && !vitals->standby && vitals->is("autovacuum", "on") &&
           vitals->is("track_counts", "on");
}

Duration CatchUp::first_pause() const {
    const auto lineage = postgres::read_lineage(tools_.data_dir());
    if (!lineage || lineage->empty()) return kSettling;
    return std::clamp<Duration>(lineage->back().time + kAfterUpgrade - wall_now(), kSettling, kAfterUpgrade);
}

asio::awaitable<void> CatchUp::run(std::function<void()> changed) {
    Instant due = Instant::max();
    while (true) {
        if (applies() && server_.vitals()->counters_since != counters_since_) {
            counters_since_ = server_.vitals()->counters_since;
            databases_.clear();
            rounds_ = 0;
            due = after(first_pause());
        }
        if (!applies() || boottime_now() < due) {
            co_await server_.wait(applies() ? due : Instant::max());
            continue;
        }
        const Result<bool> complete = co_await visit_all(changed);
        ++rounds_;
        due = complete.value_or(false)
                  ? Instant::max()
                  : after(std::min(kSettling * (1 << std::min(rounds_ - 1, 10)), kLongestRetry));
        analyzing_ = false;
        changed();
    }
}

// Gives whether no table is left.
Async<bool> CatchUp::visit_all(const std::function<void()>& changed) {
    PGHERD_CO_TRY(const auto list, co_await list_open_databases(tools_));
    std::erase_if(databases_, [&](const auto& entry) {
        return !std::ranges::contains(list, entry.first, &ListedDatabase::oid);
    });
    bool complete = true;
    for (const ListedDatabase& listed : list) {
        Database& database = databases_[listed.oid];
        if (database.done || listed.created > counters_since_) continue;
        if (!applies()) co_return false;
        const Status visited = co_await visit(listed.name, database, changed);
        database.problem = visited ? "" : fmt::format("{} ({})", listed.quoted, visited.error().message);
        complete = complete && database.done;
    }
    co_return complete;
}

// A table that is locked, or has autovacuum disabled, is left for a later round.
Async<void> CatchUp::visit(std::string name, Database& database, const std::function<void()>& changed) {
    PGHERD_CO_TRY(const auto session, co_await enter_as_guest(tools_, std::move(name)));
    if (database.newest_table.empty()) {
        PGHERD_CO_TRY(const sql::Table newest,
                      co_await session->query("SELECT max(oid) FROM pg_class", after(1min)));
        database.newest_table = newest.at(0, "max");
    }
    const std::vector parameters{std::to_string(counters_since_), database.newest_table};
    PGHERD_CO_TRY(const sql::Table stale, co_await session->query(kStaleTables, parameters, after(1min)));
    database.done = stale.rows.empty();
    if (database.done) co_return Status{};
    PGHERD_CO_CHECK(co_await session->query(
        "SET vacuum_cost_delay = 2; SET vacuum_cost_limit = 200; SET statement_timeout = '50min'",
        after(1min)));
    Status all;
    lookout_.spawn(give_way(session->session_process()));
    for (std::size_t row = 0; row < stale.rows.size() && session->ok() && applies(); ++row) {
        if (stale.at(row, "enabled") != "t") continue;
        if (!std::exchange(analyzing_, true)) changed();
        const std::string table = stale.at(row, "name");
        const auto analyzed = co_await session->query("ANALYZE (SKIP_LOCKED) " + table, after(kAnalyzeTime));
        if (all && !analyzed) all = std::unexpected(with_context(analyzed.error(), "table " + table));
    }
    lookout_.close();
    co_return all;
}

// PostgreSQL cancels only autovacuum for a session that waits for its lock.
asio::awaitable<void> CatchUp::give_way(pid_t process) {
    const std::vector parameters{std::to_string(process)};
    Result<std::unique_ptr<sql::Connection>> session = fail("not connected");
    while (true) {
        co_await pause_for(kLockPoll);
        if (!session || !(*session)->ok())
            session = co_await tools_.connect(std::string(care::kHomeDatabase), after(5s));
        if (session) static_cast<void>(co_await (*session)->query(kGiveWay, parameters, after(5s)));
    }
}

care::Finding CatchUp::finding() const {
    care::Finding finding;
    if (!applies()) return finding;
    if (analyzing_)
        finding.add(care::Severity::ok,
                    "Analyzing tables whose counters were lost in a promotion or a crash.");
    std::vector<std::string> problems;
    for (const auto& [oid, database] : databases_)
        if (!database.problem.empty()) problems.push_back(database.problem);
    if (!problems.empty() && rounds_ >= kQuietRounds)
        finding.add(care::Severity::warning,
                    fmt::format("Autovacuum may overlook dead rows, because ANALYZE fails in database {}.",
                                abridged_list(problems)),
                    "Fix the cause, and run ANALYZE there.");
    return finding;
}

}  // namespace pgherd::steward
