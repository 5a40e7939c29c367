#include "steward/import/cutover.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSmallLag = 500ms;    // the pause begins only when the copies are this close
constexpr Duration kLongestPause = 10s;  // beyond what the rehearsal suggests
constexpr Duration kTimeToUnpublish = 30s;

// The statements that open the copies, which are sealed.
Async<std::string> prepare_opening(Import& import) {
    Names statements = import.record().opening;
    const std::vector<Database> databases = import.record().databases;
    for (const Database& database : databases) {
        PGHERD_CO_TRY(std::string renaming, co_await import.servers->prepare_renaming(database.staging));
        statements.push_back(std::move(renaming));
    }
    co_return join(statements, "; ");
}

Status mark_opened(Record& record, std::string_view outcome) {
    if (!record.has_copy()) return fail(ErrorCode::conflict, "the import was cancelled");
    Names names;
    for (const Database& database : record.databases) names.push_back(fmt::format("\"{}\"", database.target));
    record.phase = Phase::opened;
    record.keeps_copy = record.holds_names = false;
    record.operation.state = api::OperationState::running;
    record.operation.text = fmt::format("imported {}; {}", name_list(names), outcome);
    return {};
}

class Cutover {
  public:
    Cutover(Import& import, std::list<Follower>& followers) : import_(import), followers_(followers) {}

    Async<std::string> run() {
        // The next steward ends this session before it opens the source, so a late statement does no harm.
        PGHERD_CO_TRY(const std::unique_ptr<Fence> fence, co_await import_.servers->fence());
        PGHERD_CO_TRY(std::string why, co_await prepare());
        if (!why.empty()) co_return why;
        PGHERD_CO_CHECK(co_await import_.ledger.try_change([](Record& record) -> Status {
            if (record.phase != Phase::following || !record.wants_cutover())
                return fail(ErrorCode::cancelled, "the cut-over was cancelled");
            record.phase = Phase::pausing;
            return {};
        }));
        import_.progress.tell("writes are stopped");
        const Instant stopped = import_.now();
        const Instant deadline = stopped + kLongestPause + 3 * rehearsal_;
        const Result<std::string> opening = co_await pause(*fence, deadline);
        if (!opening) {
            // The opening was never sent, so this need not wait for a cluster that may be unable to commit.
            static_cast<void>(co_await fence->open());
            co_return opening;
        }
        PGHERD_CO_CHECK(co_await import_.ledger.try_change(
            [&](Record& record) -> Status {
                if (record.phase != Phase::pausing)
                    return fail(ErrorCode::conflict, "the import was cancelled");
                // After a long wait, an administrator may have opened the source.
                if (import_.now() > deadline) return fail(ErrorCode::timeout, "the pause took too long");
                return mark_opened(
                    record, fmt::format("writes were stopped for about {:.1f} s, and the source stays closed",
                                        std::chrono::duration<double>(import_.now() - stopped).count()));
            },
            *opening));
        PGHERD_CO_CHECK(co_await unpublish());
        co_return "";
    }

  private:
    // This copies most of what the pause would, and shows how long that takes.
    Async<std::string> prepare() {
        import_.progress.tell("preparing the cut-over");
        for (Follower& follower : followers_) {
            PGHERD_CO_CHECK(co_await follower.copy().copy_unreplicated(/*in_pause=*/false));
            const Instant began = import_.now();
            PGHERD_CO_CHECK(co_await follower.copy().copy_unreplicated(/*in_pause=*/false));
            rehearsal_ += import_.now() - began;
        }
        import_.progress.tell("waiting for the last changes");
        for (Follower& follower : followers_) {
            PGHERD_CO_TRY(const bool reached, co_await follower.stream().catch_up(kLongestPause));
            PGHERD_CO_TRY(const bool close, co_await follower.stream().catch_up(kSmallLag));
            if (!reached || !close)
                co_return fmt::format(
                    "the cluster did not come within {} of it; try again when it is less busy",
                    to_text(kSmallLag));
        }
        for (Follower& follower : followers_)
            if (const Status same = co_await check_unchanged(follower); !same) {
                if (same.error().code != ErrorCode::conflict) co_return std::unexpected(same.error());
                co_return same.error().message;
            }
        co_return "";
    }

    static Async<void> check_unchanged(Follower& follower) {
        const std::string& name = follower.database().name;
        PGHERD_CO_TRY(const Backlog backlog, co_await follower.copy().backlog());
        if (!backlog.stale.empty())
            co_return fail(
                ErrorCode::conflict,
                fmt::format("a change to table {} of \"{}\" could not be applied: {}",
                            name_list({backlog.stale.begin()->first}), name, backlog.stale.begin()->second));
        PGHERD_CO_TRY(const bool unchanged, co_await follower.copy().source_is_unchanged());
        if (!unchanged)
            co_return fail(ErrorCode::conflict,
                           fmt::format("the schema of \"{}\" changed during the cut-over", name));
        co_return Status{};
    }

    Async<std::string> pause(Fence& fence, Instant deadline) {
        PGHERD_CO_CHECK(co_await fence.close(deadline));
        PGHERD_CO_CHECK(co_await complete_copies(deadline));
        PGHERD_CO_TRY(std::string opening, co_await prepare_opening(import_));
        PGHERD_CO_CHECK(co_await fence.check_closed());
        co_return opening;
    }

    Async<void> complete_copies(Instant deadline) {
        Crew crew(import_.around.context);
        for (Follower& follower : followers_) crew.add(take_the_rest(follower, deadline));
        crew.add(check_accounts());
        co_return co_await crew.join();
    }

    Async<void> check_accounts() {
        PGHERD_CO_TRY(const bool unchanged, co_await import_.servers->source_is_unchanged());
        if (!unchanged)
            co_return fail(ErrorCode::conflict,
                           "the source's roles or databases changed during the cut-over");
        co_return Status{};
    }

    Async<void> take_the_rest(Follower& follower, Instant deadline) {
        follower.copy().limit_to(deadline);
        PGHERD_CO_TRY(const bool applied, co_await follower.stream().catch_up(deadline - import_.now()));
        if (!applied) co_return fail(ErrorCode::timeout, "the last changes did not arrive in time");
        PGHERD_CO_CHECK(co_await follower.stream().stop());
        PGHERD_CO_CHECK(co_await check_unchanged(follower));
        PGHERD_CO_CHECK(co_await follower.copy().copy_unreplicated(/*in_pause=*/true));
        co_return co_await follower.copy().seal();
    }

    // No new session could do this.
    Async<void> unpublish() {
        import_.progress.tell("the cluster accepts writes; cleaning up");
        for (Follower& follower : followers_) {
            follower.copy().limit_to(import_.now() + kTimeToUnpublish);
            PGHERD_CO_CHECK(co_await follower.copy().unpublish());
            PGHERD_CO_CHECK(co_await import_.ledger.change_database(
                follower.database().staging, [](Database& one) { one.published = false; }));
        }
        co_return Status{};
    }

    Import& import_;
    std::list<Follower>& followers_;
    Duration rehearsal_{};
};

}  // namespace

Async<std::string> cut_over(Import& import, std::list<Follower>& followers) {
    import.cutting_over = true;
    Cutover cutover(import, followers);
    co_return co_await cutover.run();
}

Async<void> open_offline_copy(Import& import, std::list<Follower>& followers) {
    for (Follower& follower : followers) {
        PGHERD_CO_CHECK(co_await follower.copy().copy_unreplicated(/*in_pause=*/false));
        PGHERD_CO_CHECK(co_await follower.copy().seal());
    }
    PGHERD_CO_TRY(std::string opening, co_await prepare_opening(import));
    co_return co_await import.ledger.try_change(
        [](Record& record) {
            return mark_opened(record,
                               "the source is still open, and what was written there since the copy began is "
                               "not in the cluster");
        },
        std::move(opening));
}

Async<void> open_without_source(Import& import) {
    import.progress.tell("opening the copy without its source");
    PGHERD_CO_TRY(const Names lost, co_await import.servers->lost_databases());
    if (lost.size() < import.record().databases.size())
        co_return fail(ErrorCode::conflict,
                       fmt::format("the source answers, so both sides would accept writes; {}",
                                   lost.empty() ? "run an ordinary cut-over" : "shut it down first"));
    std::vector<api::ImportFinding> findings = judge(import.record().differences, import.record().accepted);
    std::string obstacles;
    for (const api::ImportFinding& finding : findings)
        if (finding.obstacle) obstacles += "\n" + finding.lines();
    if (!obstacles.empty()) co_return fail(ErrorCode::conflict, "it differed from the source" + obstacles);
    PGHERD_CO_CHECK(co_await import.servers->end_cluster_sessions());
    const std::vector<Database> databases = import.record().databases;
    for (const Database& database : databases) {
        PGHERD_CO_CHECK(co_await import.servers->reserve_name(database.staging));
        const std::unique_ptr<DatabaseCopy> copy = import.servers->copy_of(database);
        PGHERD_CO_TRY(const Names lacks, co_await copy->seal_as_it_is());
        for (const std::string& lack : lacks)
            findings.push_back({false, fmt::format("database \"{}\": {}", database.target, lack)});
    }
    PGHERD_CO_TRY(std::string opening, co_await prepare_opening(import));
    co_return co_await import.ledger.try_change(
        [&](Record& record) -> Status {
            if (!record.wants_opening_without_source())
                return fail(ErrorCode::cancelled, "the cut-over was cancelled");
            PGHERD_CHECK(
                mark_opened(record,
                            "the source was lost, so its last transactions may be missing, and it must "
                            "not accept writes again"));
            record.forgets_source = true;
            for (const api::ImportFinding& finding : findings) record.note(finding);
            return {};
        },
        std::move(opening));
}

// The slots are dropped after a cut-over. Without them, this record may be from a backup that was taken
// during one that succeeded.
Async<void> reopen_source(Import& import, std::string why) {
    import.progress.tell("opening the source again");
    PGHERD_CO_CHECK(co_await import.servers->end_source_sessions());
    PGHERD_CO_TRY(const std::unique_ptr<Fence> fence, co_await import.servers->fence());
    // A former steward that was frozen must not get further. Any later cut-over ends this session first.
    PGHERD_CO_CHECK(co_await import.ledger.change([](Record& /*record*/) {}));
    if (import.record().phase != Phase::pausing) co_return Status{};
    PGHERD_CO_TRY(const bool ours, co_await import.servers->may_open_source());
    if (!ours)
        co_return fail("it has no replication slots of this import, so another cluster may have taken over");
    PGHERD_CO_CHECK(co_await fence->open());
    co_return co_await import.ledger.change([&](Record& stored) {
        if (stored.phase == Phase::pausing) stored.phase = Phase::following;
        stored.fail_cutover(fmt::format("the cut-over failed, and the source is open again: {}", why));
    });
}

}  // namespace pgherd::importing
