#include "steward/import/run.h"

#include <algorithm>

#include <fmt/format.h>

#include "steward/import/crew.h"
#include "steward/import/cutover.h"
#include "steward/import/follow.h"
#include "steward/import/guard.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kFirstRetry = 250ms;
constexpr Duration kLongestRetry = 10s;

}  // namespace

Async<void> ImportRun::run() {
    if (import_.record().keeps_databases_closed()) {
        Crew crew(import_.around.context);
        crew.add(keep_trying(/*while_closed=*/true));
        if (!import_.record().offline) crew.add(guard_source(import_));
        const Status ended = co_await crew.join();
        if (!ended && ended.error().code == ErrorCode::not_found) co_return ended;
    }
    co_return co_await keep_trying(/*while_closed=*/false);
}

Async<void> ImportRun::keep_trying(bool while_closed) {
    Duration pause = kFirstRetry;
    while (import_.record().phase != Phase::ended &&
           import_.record().keeps_databases_closed() == while_closed) {
        const Instant began = import_.now();
        // This also settles a change whose outcome is unknown, and one that a standby may lack.
        Status done = co_await import_.ledger.change([this](Record& record) {
            if (record.phase != Phase::following || cutover_failure_.empty()) return;
            record.fail_cutover("the source was not touched: " + cutover_failure_);
        });
        if (!done && done.error().code == ErrorCode::not_found) co_return done;
        if (!done && import_.record().phase == Phase::pausing)
            done.error() = with_context(
                done.error(),
                "the cut-over may still succeed once the cluster can commit, so leave the source closed");
        if (done && import_.record().keeps_databases_closed() == while_closed) done = co_await step();
        import_.trouble = done ? "" : done.error().message;
        import_.trouble_is_outage =
            !done && done.error().code != ErrorCode::failed && done.error().code != ErrorCode::conflict;
        if (import_.now() - began > kLongestRetry || done) pause = kFirstRetry;
        if (done) continue;
        co_await import_.news.wait(import_.around.clock, import_.now() + pause);
        pause = std::min(2 * pause, import_.record().phase == Phase::pausing ? 1s : kLongestRetry);
    }
    co_return Status{};
}

Async<void> ImportRun::step() {
    const Record& record = import_.record();
    if (record.cluster != import_.around.cluster && !record.forgets_source)
        co_return co_await import_.ledger.change([](Record& stored) {
            stored.forgets_source = true;
            stored.abandon(fmt::format(
                "abandoned because it belongs to the cluster \"{}\", from whose backups this one was created",
                stored.cluster));
        });
    if (record.wants_opening_without_source()) {
        const Status opened = co_await open_without_source(import_);
        if (opened) co_return opened;
        co_return co_await import_.ledger.change([&](Record& stored) {
            if (stored.wants_opening_without_source())
                stored.fail_cutover("the copy was not opened: " + opened.error().message);
        });
    }
    switch (record.phase) {
        case Phase::following: co_return co_await follow();
        case Phase::pausing: {
            const std::string by_hand = record.allow_connections(true);
            const Status reopened = co_await reopen_source(
                import_,
                cutover_failure_.empty() ? "the steward or the primary was restarted" : cutover_failure_);
            if (reopened) cutover_failure_.clear();
            if (reopened) co_return reopened;
            co_return fail(
                fmt::format("the cut-over failed, and the source may still be closed: {}. To open it by "
                            "hand, run there: {}",
                            reopened.error().message, by_hand));
        }
        case Phase::opened:
        case Phase::abandoned: co_return co_await finish();
        case Phase::ended: break;
    }
    co_return Status{};
}

Async<void> ImportRun::follow() {
    cutover_failure_.clear();
    import_.cutting_over = false;
    const Status followed = co_await follow_source(import_);
    if (followed) co_return followed;
    if (!import_.record().wants_cutover()) {
        import_.ready = false;
        co_return followed;
    }
    // The sessions may have broken long before the cut-over was ordered.
    const bool first_failure =
        std::exchange(retried_cutover_, import_.record().cutover.id) != import_.record().cutover.id;
    if (import_.cutting_over || !first_failure) cutover_failure_ = followed.error().message;
    // It is no trouble of the import, and a closed source must not wait for a pause between attempts.
    co_return Status{};
}

// The operation ends even if the source is unreachable. The import remains as a failing duty until that is
// clean. A complete copy is deleted only after that, since it may be all that is left of a lost source.
Async<void> ImportRun::finish() {
    import_.ready = false;
    import_.obstacles.clear();
    import_.lag = import_.held_wal = std::nullopt;
    import_.progress.tell("cleaning up");
    news_.look_again();  // The accounts duty has left these databases alone so far.
    const Status source =
        import_.record().offline || import_.record().forgets_source ? Status{} : co_await tidy_source();
    const bool keeps_copy = !source && import_.record().has_copy();
    if (!keeps_copy && (import_.record().operation.open() || import_.record().phase == Phase::abandoned))
        PGHERD_CO_CHECK(co_await tidy_cluster());
    PGHERD_CO_CHECK(co_await import_.ledger.change([&](Record& record) {
        const bool opened = record.phase == Phase::opened;
        record.operation.state = opened ? api::OperationState::done : api::OperationState::failed;
        if (opened && record.wants_cutover()) {
            record.cutover.state = api::OperationState::done;
            record.cutover.text = record.operation.text;
        }
        if (source) record.phase = Phase::ended;
        const api::ImportFinding kept{false,
                                      "the copy is not deleted before the source answers and has all its "
                                      "databases, as it may be the only one",
                                      std::string(kChoicesWithoutSource)};
        if (keeps_copy)
            record.note(kept);
        else
            std::erase(record.operation.findings, kept);
        if (source && !record.forgets_source) return;
        for (const Database& database : record.databases)
            if (database.published)
                record.note(
                    {false,
                     fmt::format("the source may still have the replication slot {}, which retains WAL, and "
                                 "its publications",
                                 database.staging),
                     fmt::format(
                         "{}To remove them by hand, run \"SELECT pg_drop_replication_slot('{}')\". {}",
                         source ? "" : "pgherd keeps trying. ", database.staging,
                         import_.servers->manual_removal(database))});
    }));
    co_return source;
}

Async<void> ImportRun::tidy_source() {
    if (const Status removed = co_await remove_from_source(); !removed)
        co_return std::unexpected(
            with_context(removed.error(), "cannot remove the import's slots and publications"));
    if (!import_.record().has_copy()) co_return Status{};
    PGHERD_CO_TRY(const Names lost, co_await import_.servers->lost_databases());
    if (!lost.empty())
        co_return fail(ErrorCode::conflict,
                       "the source has been replaced, or no longer has these databases: " + name_list(lost));
    co_return Status{};
}

Async<void> ImportRun::remove_from_source() {
    const Record record = import_.record();
    PGHERD_CO_CHECK(co_await import_.servers->end_source_sessions());
    PGHERD_CO_CHECK(co_await import_.servers->drop_slots());
    for (const Database& database : record.databases) {
        PGHERD_CO_TRY(const Servers::Left left, co_await import_.servers->unpublish(database));
        PGHERD_CO_CHECK(co_await import_.ledger.change([&](Record& stored) {
            stored.database(database.staging).published = false;
            if (left == Servers::Left::open && record.phase == Phase::opened)
                stored.note({false, fmt::format("database \"{}\" was opened again on the source, and what is "
                                                "written there does not reach the cluster",
                                                database.name)});
            if (left == Servers::Left::closed && database.published)
                stored.note({false,
                             fmt::format("the closed database \"{}\" on the source still has the import's "
                                         "publications, which retain no WAL",
                                         database.name),
                             import_.servers->manual_removal(database)});
        }));
    }
    co_return Status{};
}

Async<void> ImportRun::tidy_cluster() {
    const Record record = import_.record();
    const steward::SituationPtr now = news_.latest();
    PGHERD_CO_CHECK(co_await import_.servers->end_cluster_sessions());
    if (record.phase == Phase::opened) {
        for (const Database& database : record.databases)
            PGHERD_CO_CHECK(co_await import_.servers->tidy_opened(database));
        if (now->care.backup.repositories.empty()) co_return Status{};
        api::Order backup = api::Order::of(api::OperationKind::backup, "after-import-" + record.tag);
        backup.type = "full";
        PGHERD_CO_CHECK(co_await import_.around.agent.demand(api::post_order(backup)));
        co_return Status{};
    }
    PGHERD_CO_CHECK(co_await import_.ledger.change([](Record& stored) {
        stored.keeps_copy = false;
        stored.fail_cutover("the copy was not opened: the import has ended");
    }));
    for (const Database& database : record.databases)
        PGHERD_CO_CHECK(co_await import_.servers->drop_copy(database));
    std::set<std::string> wished;
    for (const auto& [name, user] : now->care.users) wished.insert(name);
    co_return co_await import_.servers->drop_imported_roles(std::move(wished));
}

}  // namespace pgherd::importing
