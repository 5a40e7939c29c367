#include "steward/import/guard.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/lsn.h"
#include "lib/base/text.h"
#include "steward/import/publication.h"
#include "steward/import/subscription.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr Duration kBetweenGuardLooks = std::chrono::seconds(1);

// Pairs of a session of the import and another one that waits for a lock which the first holds.
constexpr std::string_view kInTheWay = R"(
SELECT held.pid || ' ' || wanted.pid FROM pg_locks wanted
JOIN pg_locks held ON held.granted AND (held.database, held.relation) = (wanted.database, wanted.relation)
WHERE NOT wanted.granted AND held.pid = ANY (pg_blocking_pids(wanted.pid))
  AND held.pid IN (SELECT pid FROM pg_stat_activity WHERE application_name = {0})
  AND wanted.pid NOT IN (SELECT pid FROM pg_stat_activity WHERE application_name = {0}))";

class SourceGuard {
  public:
    explicit SourceGuard(Import& import) : import_(import) {}

    Async<void> run() {
        while (import_.record().keeps_databases_closed()) {
            if (import_.record().phase == Phase::following) {
                const Status looked = co_await look();
                if (!looked) import_.lag = std::nullopt;
                import_.guard_trouble = looked ? "" : looked.error().message;
            }
            if (import_.record().keeps_databases_closed()) co_await pause_for(kBetweenGuardLooks);
        }
        import_.guard_trouble.clear();
        co_return import_.record().phase == Phase::abandoned ? fail(ErrorCode::cancelled, "abandoned")
                                                             : Status{};
    }

  private:
    // The source comes first, as its WAL piles up just when the cluster is in trouble.
    Async<void> look() {
        const std::vector<Database> databases = import_.record().databases;
        const Sides sides(import_.tools, import_.record().source, import_.application() + " guard");
        for (const Database& database : databases) {
            Session& source = sources_[database.name];
            if (!source.ok()) {
                PGHERD_CO_TRY(source, co_await sides.source(database.name));
            }
            if (&database == &databases.front()) {
                PGHERD_CO_CHECK(co_await limit_wal(source, databases));
                if (import_.record().phase != Phase::following) co_return Status{};
                PGHERD_CO_CHECK(co_await give_way(source));
            }
            if (database.published) PGHERD_CO_CHECK(co_await unpublish_keyless(source, database));
        }
        if (!cluster_.ok()) {
            PGHERD_CO_TRY(cluster_, co_await sides.cluster());
        }
        co_return co_await watch_workers(sides, databases);
    }

    Async<void> limit_wal(Session& source, const std::vector<Database>& databases) {
        PGHERD_CO_TRY(slots_, co_await source.query(fmt::format(
                                  "SELECT slot_name, active_pid, confirmed_flush_lsn, pg_current_wal_lsn() "
                                  "AS now, (pg_current_wal_lsn() - restart_lsn)::bigint AS held FROM "
                                  "pg_replication_slots WHERE slot_name = ANY ({})",
                                  slot_names(databases))));
        std::int64_t held = 0;
        for (std::size_t row = 0; row < slots_.rows.size(); ++row)
            held = std::max(held, parse_int(slots_.at(row, "held")).value_or(0));
        import_.held_wal = slots_.rows.empty() ? std::nullopt : std::optional(held);
        const std::int64_t limit = import_.record().limits.max_wal;
        if (held <= limit || import_.record().phase != Phase::following) co_return Status{};
        const std::string why = fmt::format(
            "abandoned because the source retained {} of WAL for the import, and the limit is {}; start "
            "again with a higher --max-wal",
            size_text(held), size_text(limit));
        PGHERD_CO_CHECK(co_await drop_slots(source, databases));
        co_return co_await import_.ledger.change([&](Record& record) {
            if (record.phase == Phase::following) record.abandon(why);
        });
    }

    // DDL that waits for a table which is being copied makes all later statements on that table wait too.
    Async<void> give_way(Session& source) {
        PGHERD_CO_TRY(const auto pairs,
                      co_await source.column(fmt::format(kInTheWay, quote_literal(import_.application()))));
        for (const std::string& pair : pairs)
            if (in_the_way_.contains(pair))
                PGHERD_CO_CHECK(co_await source.run(
                    fmt::format("SELECT pg_terminate_backend({})", split(pair, ' ').front())));
        in_the_way_ = {pairs.begin(), pairs.end()};
        co_return Status{};
    }

    Async<void> watch_workers(const Sides& sides, const std::vector<Database>& databases) {
        std::optional<std::int64_t> most;
        for (std::size_t row = 0; row < slots_.rows.size(); ++row) {
            const std::string name = slots_.at(row, "slot_name");
            PGHERD_CO_TRY(const sql::Table seen,
                          co_await cluster_.query(fmt::format(
                              "SELECT subsynccommit, received_lsn, {} AS worker FROM pg_stat_subscription "
                              "JOIN pg_subscription s ON s.oid = subid WHERE s.subname = '{}' AND subenabled",
                              kWorker, name)));
            if (seen.rows.empty()) {
                import_.workers.erase(name);
                continue;
            }
            ApplyWatch& watch = import_.workers[name];
            watch.look(seen.at(0, "worker"));
            if (const std::string sender = slots_.at(row, "active_pid");
                watch.may_free_slot() && !sender.empty())
                PGHERD_CO_CHECK(co_await sources_[databases.front().name].run(
                    fmt::format("SELECT pg_terminate_backend({})", sender)));
            const auto position = [](const std::string& text) { return parse_lsn(text).value_or(Lsn{}); };
            const auto lag = static_cast<std::int64_t>(
                bytes_between(std::max(position(seen.at(0, "received_lsn")),
                                       position(slots_.at(row, "confirmed_flush_lsn"))),
                              position(slots_.at(row, "now"))));
            most = std::max(most.value_or(0), lag);
            const bool synchronous = seen.at(0, "subsynccommit") == "on";
            if (applies_synchronously(synchronous, lag, import_.record().wants_cutover()) == synchronous ||
                import_.record().phase != Phase::following)
                continue;
            PGHERD_CO_TRY(Session inside, co_await sides.cluster(name));
            PGHERD_CO_CHECK(co_await inside.run(fmt::format(
                "ALTER SUBSCRIPTION {} SET (synchronous_commit = {})", name, synchronous ? "off" : "on")));
        }
        import_.lag = most;
        co_return Status{};
    }

    Import& import_;
    std::map<std::string, Session> sources_;  // by database
    Session cluster_;
    sql::Table slots_;
    std::set<std::string> in_the_way_;  // at the last look
};

}  // namespace

Async<void> guard_source(Import& import) {
    SourceGuard guard(import);
    co_return co_await guard.run();
}

}  // namespace pgherd::importing
