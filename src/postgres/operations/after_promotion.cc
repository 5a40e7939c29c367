// The first checkpoint on a new timeline, and the WAL segments that standbys on earlier timelines need.
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/child.h"
#include "postgres/operations/checkpoints.h"
#include "postgres/sql/own_session.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

// The promotion has requested this checkpoint. PostgreSQL does not signal its completion.
Async<void> Checkpoints::await_first_checkpoint(Instant deadline) {
    PGHERD_CO_TRY(const auto session, co_await sessions_.connect(deadline));
    while (true) {
        PGHERD_CO_TRY(const Table last,
                      co_await session->query("SELECT timeline_id FROM pg_control_checkpoint()", deadline));
        if (parse_uint(last.at(0, "timeline_id")) == observer_.answer().timeline.value ||
            boottime_now() >= deadline)
            co_return Status{};
        co_await pause_for(std::chrono::milliseconds(100));
    }
}

Async<void> Checkpoints::checkpoint() {
    replay_.end_cleanup_command();
    // PostgreSQL may already have completed its own checkpoint.
    if (!observer_.answer().primary() ||
        observer_.answer().checkpoint.timeline < observer_.answer().timeline) {
        static_cast<void>(co_await at_gentle_pace(&Checkpoints::await_first_checkpoint));
        PGHERD_CO_CHECK(co_await sessions_.query("CHECKPOINT", after(std::chrono::hours(1)),
                                                 {{"options", sql::superuser_settings()}}));
    }
    // This is the first time after a promotion that no client is waiting.
    if (const Status kept = co_await name_left_wal(after(std::chrono::seconds(30))); !kept)
        log_.warning("wal-not-kept", "a standby that missed several promotions may have to be re-cloned: " +
                                         kept.error().message);
    co_return Status{};
}

// Without these segments, a standby on an earlier timeline would wait indefinitely.
Async<void> Checkpoints::name_left_wal(Instant deadline) {
    const std::string wal = host_.data_dir() + "/pg_wal/";
    PGHERD_CO_TRY(const std::vector<WalCopy> missing, missing_wal_files(host_.data_dir()));
    for (const auto& [source, name] : missing) {
        // `.done` keeps PostgreSQL from archiving the copy, too. The archive has this half-filled file as
        // NAME.partial, and keeps NAME for the whole one, which only the former primary can have.
        PGHERD_CO_CHECK(
            write_file(host_.identity(), wal + "archive_status/" + name + ".done", "", 0600, Sync::later));
        // PostgreSQL removes files of this name when it starts.
        const std::string copy = wal + "xlogtemp.pgherd";
        const ChildSpec cp{.argv = {"/bin/cp", "--reflink=auto", wal + source, copy},
                           .environment = host_.environment()};
        PGHERD_CO_CHECK(co_await host_.run("cannot copy " + name + ": cp", cp, left_until(deadline)));
        PGHERD_CO_CHECK(rename_file(copy, wal + name, "cannot rename " + copy));
    }
    co_return Status{};
}

}  // namespace pgherd::postgres
