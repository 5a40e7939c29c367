#include "steward/import/cutover.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import/accounts.h"
#include "steward/import/crew.h"
#include "steward/import/fence.h"
#include "steward/import/functions.h"
#include "steward/import/publication.h"
#include "steward/import/staging.h"
#include "steward/import/subscription.h"
#include "steward/import/unreplicated.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSmallLag = 500ms;       // the pause begins only when the target is this close
constexpr Duration kTimeToCatchUp = 60s;    // to that
constexpr Duration kLongestPause = 10s;     // beyond what the rehearsal suggests
constexpr Duration kTimeToDisconnect = 3s;  // for a passing session that the importing role may not end

// All but the renaming, for the transaction that opens the databases.
Async<std::vector<std::string>> read_properties(Import& import, Session& cluster, std::vector<Link>& links) {
    PGHERD_CO_TRY(auto statements, co_await import_roles(import, links.front().source, cluster));
    for (Link& link : links) {
        PGHERD_CO_CHECK(co_await reserve_name(import, cluster, link.database.staging));
        PGHERD_CO_TRY(const auto properties,
                      co_await read_database_properties(import.tools, link.source, cluster, link.database));
        statements.insert(statements.end(), properties.statements.begin(), properties.statements.end());
    }
    co_return statements;
}

Async<void> add_renamings(Import& import, Session& cluster, std::vector<Link>& links,
                          std::vector<std::string>& statements) {
    for (Link& link : links) {
        link.target = {};
        PGHERD_CO_TRY(statements.emplace_back(),
                      co_await prepare_renaming(cluster, import.database(link.database.staging)));
    }
    co_return Status{};
}

Async<void> commit_opening(Import& import, Phase from, Instant deadline, std::string outcome,
                           std::vector<std::string> statements) {
    co_return co_await import.ledger.try_change(
        [&](Record& record) -> Status {
            if (record.phase != from) return fail(ErrorCode::conflict, "the import was cancelled");
            // After a long wait, an administrator may have opened the source.
            if (boottime_now() > deadline) return fail(ErrorCode::timeout, "the pause took too long");
            record.phase = Phase::opened;
            record.operation.text = outcome;
            return {};
        },
        join(statements, "; "));
}

std::string target_names(const Record& record) {
    std::vector<std::string> names;
    for (const Database& database : record.databases) names.push_back(fmt::format("\"{}\"", database.target));
    return name_list(names);
}

class Cutover {
  public:
    Cutover(Import& import, Session& cluster, std::vector<Link>& links)
        : import_(import), cluster_(cluster), links_(links) {}

    Async<void> run() {
        PGHERD_CO_CHECK(co_await prepare());
        // The next steward ends this session before it opens the source, so a late statement does no harm.
        PGHERD_CO_TRY(Session home, co_await import_.source(import_.record().home));
        Fence fence(home, import_.record(), import_.application());
        PGHERD_CO_CHECK(co_await import_.ledger.try_change([](Record& record) -> Status {
            if (record.phase != Phase::following || !record.wants_cutover())
                return fail(ErrorCode::cancelled, "the cut-over was cancelled");
            record.phase = Phase::pausing;
            return {};
        }));
        import_.progress = "writes are stopped";
        const Instant stopped = boottime_now();
        const Instant deadline = stopped + kLongestPause + 3 * rehearsal_;
        if (const Status paused = co_await pause(fence, home, deadline); !paused) {
            // The opening was never sent, so this need not wait for a cluster that may be unable to commit.
            home.limit_to(Instant::max());
            if (home.ok()) static_cast<void>(co_await fence.open());
            co_return paused;
        }
        PGHERD_CO_CHECK(co_await commit_opening(
            import_, Phase::pausing, deadline,
            fmt::format("imported {}; writes were stopped for about {:.1f} s, and the source stays closed",
                        target_names(import_.record()),
                        std::chrono::duration<double>(boottime_now() - stopped).count()),
            statements_));
        import_.progress = "the cluster accepts writes; cleaning up";
        // No new session could do this.
        for (Link& link : links_) {
            link.source.limit_to(after(kPatience));
            PGHERD_CO_CHECK(co_await unpublish(import_, link.source, link.database));
            PGHERD_CO_CHECK(co_await import_.ledger.change_database(
                link.database.staging, [](Database& one) { one.published = false; }));
        }
        co_return Status{};
    }

  private:
    // The rehearsal finds a missing privilege while that costs nothing, and warms the caches of both sides.
    Async<void> prepare() {
        import_.progress = "preparing the cut-over";
        PGHERD_CO_TRY(statements_, co_await read_properties(import_, cluster_, links_));
        PGHERD_CO_CHECK(co_await check_obstacles());
        for (Link& link : links_) {
            PGHERD_CO_TRY(auto tables, co_await read_tables(link.source, link.database.staging));
            PGHERD_CO_TRY(LateData late, co_await read_late_data(link.source, std::move(tables)));
            if (const auto excess = late.excess(link.database.name, import_.record().limits))
                co_return fail(ErrorCode::conflict, excess->text + ". " + excess->remedy);
            late_[link.database.staging] = std::move(late.tables);
            const Instant began = boottime_now();
            PGHERD_CO_CHECK(co_await copy_unreplicated(link));
            rehearsal_ += boottime_now() - began;
            PGHERD_CO_CHECK(co_await refresh_views(import_, link));
        }
        import_.progress = "waiting for the last changes";
        PGHERD_CO_CHECK(co_await catch_up());
        for (Link& link : links_) PGHERD_CO_CHECK(co_await check_unchanged(link));
        co_return Status{};
    }

    Async<void> check_obstacles() {
        for (const Instant deadline = after(kTimeToDisconnect);; co_await pause_for(200ms)) {
            PGHERD_CO_TRY(import_.obstacles, co_await find_cutover_obstacles(import_, cluster_, links_));
            if (import_.obstacles.empty()) co_return Status{};
            if (boottime_now() > deadline)
                co_return fail(ErrorCode::conflict,
                               import_.obstacles.front().text + ". " + import_.obstacles.front().remedy);
        }
    }

    Async<void> catch_up() {
        for (const Instant deadline = after(kTimeToCatchUp); boottime_now() < deadline;) {
            bool close = true;
            for (Link& link : links_) {
                PGHERD_CO_TRY(const bool applied, co_await await_applied(link, kSmallLag));
                close = close && applied;
            }
            if (close) co_return Status{};
        }
        co_return fail(
            ErrorCode::conflict,
            fmt::format("the cluster did not come within {} of the source; try again when it is less busy",
                        to_text(kSmallLag)));
    }

    Async<void> check_unchanged(Link& link) {
        PGHERD_CO_TRY(const std::string stamp, co_await read_stamp(link.source));
        if (stamp != link.stamp)
            co_return fail(
                ErrorCode::conflict,
                fmt::format("the schema of \"{}\" changed during the cut-over", link.database.name));
        PGHERD_CO_TRY(const std::string worker, co_await apply_worker(link));
        if (worker != import_.database(link.database.staging).compared_with)
            co_return fail(ErrorCode::conflict,
                           fmt::format("the replication of \"{}\" was interrupted during the cut-over",
                                       link.database.name));
        co_return Status{};
    }

    Async<void> copy_unreplicated(Link& link) {
        PGHERD_CO_CHECK(co_await copy_sequences(link));
        PGHERD_CO_CHECK(co_await copy_late_tables(link, late_[link.database.staging]));
        co_return co_await copy_large_objects(link);
    }

    Async<void> pause(Fence& fence, Session& home, Instant deadline) {
        home.limit_to(deadline);
        PGHERD_CO_CHECK(co_await fence.close());
        Crew crew(import_.tools.loop.context());
        for (Link& link : links_) crew.add(take_the_rest(link, deadline));
        PGHERD_CO_CHECK(co_await crew.join());
        PGHERD_CO_CHECK(co_await add_renamings(import_, cluster_, links_, statements_));
        co_return co_await fence.check_closed();
    }

    Async<void> take_the_rest(Link& link, Instant deadline) {
        link.source.limit_to(deadline);
        link.target.limit_to(deadline);
        PGHERD_CO_TRY(const bool applied, co_await await_applied(link, kLongestPause));
        if (!applied) co_return fail(ErrorCode::timeout, "the last changes did not arrive in time");
        PGHERD_CO_CHECK(co_await check_unchanged(link));
        PGHERD_CO_CHECK(co_await copy_unreplicated(link));
        co_return co_await stop_applying(link);
    }

    Import& import_;
    Session& cluster_;
    std::vector<Link>& links_;
    std::vector<std::string> statements_;                   // that open the cluster's databases
    std::map<std::string, std::vector<SourceTable>> late_;  // by staging database
    Duration rehearsal_{};
};

}  // namespace

Async<std::vector<api::ImportFinding>> find_cutover_obstacles(Import& import, Session& cluster,
                                                              std::vector<Link>& links) {
    std::vector<api::ImportFinding> obstacles;
    PGHERD_CO_TRY(const auto roles, co_await roles_without_password(import, cluster));
    if (!roles.empty())
        obstacles.push_back(
            {true, "these roles have no password that the cluster accepts: " + name_list(roles),
             "In `pgherd ctl psql`, run \\password NAME or ALTER ROLE NAME NOLOGIN for each."});
    if (import.record().offline) co_return obstacles;
    Fence fence(links.front().source, import.record(), import.application());
    PGHERD_CO_TRY(const auto sessions, co_await fence.find_obstacle());
    if (sessions) obstacles.push_back(*sessions);
    co_return obstacles;
}

Async<void> cut_over(Import& import, Session& cluster, std::vector<Link>& links) {
    import.cutting_over = true;
    Cutover cutover(import, cluster, links);
    co_return co_await cutover.run();
}

Async<void> open_offline_copy(Import& import, Session& cluster, std::vector<Link>& links) {
    PGHERD_CO_TRY(auto statements, co_await read_properties(import, cluster, links));
    for (Link& link : links) PGHERD_CO_CHECK(co_await take_back_search_path(link));
    PGHERD_CO_CHECK(co_await add_renamings(import, cluster, links, statements));
    co_return co_await commit_opening(import, Phase::following, Instant::max(),
                                      fmt::format("imported {}; the source is still open, and what was "
                                                  "written there since the copy began is not in the cluster",
                                                  target_names(import.record())),
                                      std::move(statements));
}

// The slots are dropped after a cut-over. Without them, this record may be from a backup that was taken
// during one that succeeded.
Async<void> reopen_source(Import& import, std::string why) {
    const Record record = import.record();
    import.progress = "opening the source again";
    PGHERD_CO_TRY(Session home, co_await import.source(record.home));
    PGHERD_CO_CHECK(co_await home.terminate("application_name = " + quote_literal(import.application())));
    PGHERD_CO_TRY(const std::string ours,
                  co_await home.value(fmt::format(
                      "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = ANY ({})) OR NOT "
                      "EXISTS (SELECT FROM pg_database WHERE datname = ANY ({}) AND NOT datallowconn)",
                      slot_names(record.databases), name_array(record.source_names()))));
    if (ours != "t")
        co_return fail("it has no replication slots of this import, so another cluster may have taken over");
    Fence fence(home, record, import.application());
    PGHERD_CO_CHECK(co_await fence.open());
    co_return co_await import.ledger.change([&](Record& stored) {
        if (stored.phase == Phase::pausing) stored.phase = Phase::following;
        stored.fail_cutover(fmt::format("the cut-over failed, and the source is open again: {}", why));
    });
}

}  // namespace pgherd::importing
