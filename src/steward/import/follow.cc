#include "steward/import/follow.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import/accounts.h"
#include "steward/import/compare.h"
#include "steward/import/cutover.h"
#include "steward/import/initial_copy.h"
#include "steward/import/staging.h"
#include "steward/import/subscription.h"
#include "steward/import/unreplicated.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenSchemaChecks = 5s;
constexpr Duration kCloseEnoughToCompare = 3s;
constexpr Duration kTimeToBecomeReady = 60s;  // for a cut-over that finds the subscription behind
constexpr Duration kQuietAfterDdl = 3s;       // a migration has many statements
constexpr int kMostFailedCopies = 3;
constexpr int kMostOutdatedCopies = 10;

// Why a copy can no longer become equal to the source.
struct Break {
    std::string why;
    bool by_ddl = false;
};

class Follower {
  public:
    Follower(Import& import, Notifier& ordered) : import_(import), ordered_(ordered) {}

    Async<void> run() {
        PGHERD_CO_CHECK(co_await take_over());
        if (import_.trouble_is_outage) import_.trouble.clear();
        while (import_.record().phase == Phase::following) {
            const Instant began = boottime_now();
            const bool for_cutover = import_.record().wants_cutover();
            PGHERD_CO_TRY(const bool ready, co_await prepare_all(for_cutover));
            import_.trouble.clear();
            if (!ready) {
                PGHERD_CO_CHECK(co_await give_up_late_cutover(for_cutover));
                continue;
            }
            if (import_.record().offline) co_return co_await open_offline_copy(import_, cluster_, links_);
            if (for_cutover) co_return co_await cut_over(import_, cluster_, links_);
            PGHERD_CO_TRY(import_.obstacles, co_await find_cutover_obstacles(import_, cluster_, links_));
            import_.ready = true;
            import_.progress = import_.obstacles.empty() ? "ready for the cut-over"
                                                         : "in sync, but there are obstacles to the cut-over";
            if (!import_.record().wants_cutover())
                co_await ordered_.wait(after(std::clamp<Duration>(
                    10 * (boottime_now() - began), kBetweenSchemaChecks, 3 * kBetweenSchemaChecks)));
        }
        co_return Status{};
    }

  private:
    // The sessions of an earlier attempt may still be at work, or hold a snapshot.
    Async<void> take_over() {
        const std::string ours = "application_name = " + quote_literal(import_.application());
        PGHERD_CO_TRY(cluster_, co_await import_.cluster());
        PGHERD_CO_CHECK(co_await cluster_.terminate(ours));
        for (const Database& database : import_.record().databases) links_.push_back({database});
        for (const Link& link : links_)
            PGHERD_CO_CHECK(co_await reserve_name(import_, cluster_, link.database.staging));
        PGHERD_CO_TRY(Session source, co_await import_.source(links_.front().database.name));
        co_return co_await source.terminate(ours);
    }

    Async<bool> prepare_all(bool for_cutover) {
        for (Link& link : links_) {
            PGHERD_CO_CHECK(co_await reserve_name(import_, cluster_, link.database.staging));
            if (!state_of(link).copied) PGHERD_CO_CHECK(co_await copy(link));
            if (!state_of(link).copied) co_return false;
            PGHERD_CO_CHECK(co_await connect(link));
        }
        for (Link& link : links_) {
            PGHERD_CO_TRY(const bool ready, co_await prepare(link, for_cutover));
            if (!ready) co_return false;
        }
        co_return true;
    }

    Database state_of(const Link& link) const { return import_.database(link.database.staging); }

    Async<void> copy(Link& link) {
        import_.ready = false;
        link = {link.database};
        {
            PGHERD_CO_TRY(Session source, co_await import_.source(link.database.name));
            PGHERD_CO_CHECK(co_await import_roles(import_, source, cluster_));
        }
        const Status copied = co_await copy_database(import_, link.database);
        if (copied)
            co_return co_await import_.ledger.change_database(link.database.staging,
                                                              [](Database& one) { one.copied = true; });
        // An outage of either side does not count against the limit, even if a tool has reported it.
        if (copied.error().code != ErrorCode::failed) co_return copied;
        PGHERD_CO_CHECK(co_await cluster_.run("SELECT"));
        co_return co_await discard(link, {copied.error().message});
    }

    Async<void> discard(Link& link, Break cause) {
        const std::string& why = cause.why;
        import_.ready = false;
        const std::string& name = link.database.name;
        import_.tools.log.warning("import", fmt::format("discarding the copy of \"{}\": {}", name, why));
        co_return co_await import_.ledger.change([&](Record& record) {
            Database& database = record.database(link.database.staging);
            database.copied = database.analyzed = false;
            database.compared_with = database.views = "";
            record.fail_cutover(
                fmt::format("the source was not touched, and \"{}\" is being copied again: {}", name, why));
            ++(cause.by_ddl ? database.outdated_copies : database.failed_copies);
            if (database.failed_copies >= kMostFailedCopies ||
                database.outdated_copies >= kMostOutdatedCopies)
                record.abandon(fmt::format("abandoned after {} copies of \"{}\": {}",
                                           database.failed_copies + database.outdated_copies, name, why));
            else
                record.note({false, fmt::format("copying \"{}\" again: {}", name, why)});
        });
    }

    // A failed cut-over may have closed the staging database and disabled the subscription.
    Async<void> connect(Link& link) {
        if (!link.source.ok() || !link.target.ok()) {
            PGHERD_CO_CHECK(co_await cluster_.run(
                fmt::format("ALTER DATABASE {} ALLOW_CONNECTIONS true", link.database.staging)));
            PGHERD_CO_TRY(link, co_await import_.link(link.database));
        }
        if (import_.record().offline) co_return Status{};
        co_return co_await keep_applying(import_, link);
    }

    Async<bool> prepare(Link& link, bool for_cutover) {
        const bool online = !import_.record().offline;
        if (online) {
            PGHERD_CO_TRY(const bool intact, co_await check_copy(link));
            if (!intact) co_return false;
        }
        if (!state_of(link).analyzed) {
            PGHERD_CO_CHECK(co_await analyze_database(import_, link));
            PGHERD_CO_CHECK(co_await refresh_views(import_, link));
            PGHERD_CO_CHECK(co_await import_.ledger.change_database(
                link.database.staging, [](Database& one) { one.analyzed = true; }));
        }
        if (!online) co_return true;
        // After an interruption it is compared again only for the cut-over, as a comparison reads all of the
        // source.
        const std::string compared_with = state_of(link).compared_with;
        PGHERD_CO_TRY(const std::string worker, co_await apply_worker(link));
        if (!compared_with.empty() && (!for_cutover || worker == compared_with)) co_return true;
        co_return co_await compare(link);
    }

    Async<bool> check_copy(Link& link) {
        PGHERD_CO_TRY(const auto cause, co_await find_break(link));
        if (!cause) co_return true;
        PGHERD_CO_CHECK(co_await discard(link, *cause));
        if (cause->by_ddl) PGHERD_CO_CHECK(co_await await_end_of_ddl(link));
        co_return false;
    }

    Async<void> await_end_of_ddl(Link& link) {
        import_.progress = fmt::format("waiting for the DDL in \"{}\" to end", link.database.name);
        for (std::string former;; co_await pause_for(kQuietAfterDdl)) {
            PGHERD_CO_TRY(const std::string stamp, co_await read_stamp(link.source));
            if (std::exchange(former, stamp) == stamp) co_return Status{};
        }
    }

    Async<std::optional<Break>> find_break(Link& link) {
        PGHERD_CO_TRY(const std::string slot,
                      co_await link.source.value(
                          fmt::format("SELECT 1 FROM pg_replication_slots s WHERE slot_name = '{}' AND "
                                      "to_json(s)->>'wal_status' IS DISTINCT FROM 'lost'",
                                      link.database.staging)));
        if (slot.empty())
            co_return Break{
                "the source has lost the replication slot, by a failover, by max_slot_wal_keep_size, or "
                "because Patroni dropped it (see its ignore_slots)"};
        // PostgreSQL can promote a standby without the page of an unlogged sequence that was created just
        // before.
        const Status readable = co_await link.target.run(
            "SELECT pg_sequence_last_value(oid) FROM pg_class WHERE relkind = 'S' AND relpersistence = 'u'");
        if (!link.target.ok()) co_return std::unexpected(readable.error());
        if (!readable) co_return Break{"a failover has damaged it " + readable.error().message};
        PGHERD_CO_TRY(const std::string stamp, co_await read_stamp(link.source));
        if (stamp != link.stamp) {
            PGHERD_CO_TRY(const SchemaDigest now, co_await current_schema(import_, link));
            PGHERD_CO_TRY(const SchemaDigest copied, co_await copied_schema(link));
            if (const auto changes = now.changes_since(copied); !changes.empty())
                co_return Break{"the schema has changed on the source: " + name_list(changes), true};
            link.stamp = stamp;
        }
        if (import_.workers[link.database.staging].hopeless())
            co_return Break{"the subscription keeps failing; see PostgreSQL's log"};
        co_return std::nullopt;
    }

    Async<bool> compare(Link& link) {
        tell_catching_up(link);
        PGHERD_CO_TRY(const bool close, co_await await_applied(link, kCloseEnoughToCompare));
        PGHERD_CO_TRY(const std::string worker, co_await apply_worker(link));
        if (!close || worker.empty()) co_return false;
        behind_.reset();
        PGHERD_CO_TRY(const auto differing, co_await compare_database(import_, link));
        PGHERD_CO_TRY(const bool intact, co_await check_copy(link));
        if (!intact) co_return false;
        if (!differing.empty()) {
            PGHERD_CO_CHECK(
                co_await discard(link, {"the rows of these tables differ: " + name_list(differing)}));
            co_return false;
        }
        PGHERD_CO_CHECK(co_await import_.ledger.change_database(link.database.staging, [&](Database& one) {
            one.compared_with = worker;
            one.failed_copies = one.outdated_copies = 0;
        }));
        co_return true;
    }

    void tell_catching_up(const Link& link) {
        import_.progress = fmt::format("catching up with \"{}\"", link.database.name);
        if (!import_.lag) return;
        if (!behind_) behind_ = {boottime_now(), *import_.lag};
        import_.progress +=
            time_left(behind_->second - *import_.lag, *import_.lag, boottime_now() - behind_->first);
    }

    // Nobody expects the pause long after asking for it.
    Async<void> give_up_late_cutover(bool for_cutover) {
        if (!for_cutover) waiting_since_.reset();
        if (for_cutover && !waiting_since_) waiting_since_ = boottime_now();
        if (!waiting_since_ || boottime_now() - *waiting_since_ < kTimeToBecomeReady) co_return Status{};
        waiting_since_.reset();
        co_return co_await import_.ledger.change([](Record& record) {
            record.fail_cutover("the source was not touched: the cluster has not caught up with it");
        });
    }

    Import& import_;
    Notifier& ordered_;
    Session cluster_;
    std::vector<Link> links_;
    std::optional<std::pair<Instant, std::int64_t>> behind_;  // when catching up began, and the lag then
    std::optional<Instant> waiting_since_;
};

}  // namespace

Async<void> follow_source(Import& import, Notifier& ordered) {
    Follower follower(import, ordered);
    co_return co_await follower.run();
}

}  // namespace pgherd::importing
