#include "postgres/operations/promotion.h"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/eventloop/call_on.h"
#include "lib/eventloop/worker.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/server_processes.h"
#include "postgres/sql/own_session.h"
#include "postgres/wal/room.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

namespace {

// Most promotions are over by then, and cost no login.
constexpr Duration kUnhinderedPromotion = std::chrono::milliseconds(100);

// If the WAL receiver ends at the moment of the request, the startup process sleeps through
// wal_retrieve_retry_interval first. This is the signal by which the postmaster has told it of the request.
constexpr Duration kBetweenWakeUps = std::chrono::milliseconds(10);
void wake_startup(pid_t postmaster) {
    if (const pid_t startup = find_process(postmaster, ProcessKind::startup); startup != 0)
        ::kill(startup, SIGUSR2);
}

// PostgreSQL removes files of this name when it recovers from a crash, and otherwise ignores them.
constexpr std::string_view kSetAside = "xlogtemp.spare-";

// A file that cannot be found or renamed is left to PostgreSQL.
void set_wal_aside(const std::string& data_dir, const Result<std::vector<std::string>>& names) {
    const std::string wal = data_dir + "/pg_wal/";
    for (const std::string& name : names.value_or(std::vector<std::string>()))
        if (std::rename((wal + name).c_str(), fmt::format("{}{}{}", wal, kSetAside, name).c_str()) != 0)
            break;
}

}  // namespace

Async<void> Promotion::promote(Timeline claimed) {
    // PostgreSQL records its recovery target as the parent of the new timeline, even if it never reached it.
    if (observer_.is_past_newest_fork()) PGHERD_CO_CHECK(co_await startup_.restart_on_own_timeline());
    const Instant deadline = after(host_.config().postgres.pg_ctl_timeout);

    PGHERD_CO_CHECK(co_await process_.arm_for_promotion());
    co_await slots_.before_promotion();
    // Clients may be waiting, so PostgreSQL is not asked for what it has told already.
    Timeline current = observer_.standby_timeline();
    if (!current.known()) {
        PGHERD_CO_TRY(const auto session,
                      co_await sessions_.connect(deadline, {{"replication", "database"}}));
        PGHERD_CO_TRY(current, co_await replayed_timeline(*session, deadline));
    }
    PGHERD_CO_CHECK(complete_first_wal_files(host_.data_dir()));
    // These files are written at the last moment: a standby that is restarted with them refuses to start.
    PGHERD_CO_CHECK(pass_over_timelines(host_.identity(), host_.data_dir(), current, claimed));
    // PostgreSQL would remove up to max_wal_size of spare files one by one, each with an fsync.
    set_wal_aside(host_.data_dir(), spare_wal_files(host_.data_dir()));
    auto promoted = co_await end_recovery();
    if (promoted) set_wal_aside(host_.data_dir(), unwritten_wal_files(host_.data_dir()));
    runtime_.spawn(remove_spare_wal());
    if (promoted && room_left(host_.data_dir()).value_or(kRoomToStart * 2) < kRoomToStart * 2)
        runtime_.spawn(checkpoint_at_once());
    if (!promoted && !promoted.error().maybe_done())
        PGHERD_CO_CHECK(remove_dangling_timelines(host_.data_dir()));
    co_return promoted;
}

// It is given up only when replay has stood still for pg_ctl_timeout. A long backlog takes as long as it
// takes.
Async<void> Promotion::end_recovery() {
    const Duration archive_patience = replay_.begin_promotion();
    // It counts only now, so it is not synced. PostgreSQL removes it.
    const std::string trigger = host_.data_dir() + "/promote";
    if (!Descriptor(::open(trigger.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)))
        co_return fail(fmt::format("cannot promote: cannot write {}: {}", trigger, std::strerror(errno)));
    PGHERD_CO_CHECK(co_await process_.send_signal(SIGUSR1));
    const Instant push_from = after(kUnhinderedPromotion);
    Instant wake_at = after(kBetweenWakeUps);
    Instant deadline = after(host_.config().postgres.pg_ctl_timeout);
    std::unique_ptr<Connection> session;
    Lsn replayed;
    while (control_state(host_.data_dir()) != ControlState::in_production) {
        if (process_.gone())
            co_return fail(fmt::format("cannot promote: PostgreSQL {}", process_.why_it_ended()));
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout, "timed out waiting for PostgreSQL to finish promotion",
                           Certainty::maybe_done);
        if (boottime_now() >= wake_at) {
            wake_startup(process_.pid());
            wake_at = after(kBetweenWakeUps);
        }
        Duration pause = std::chrono::milliseconds(2);
        if (boottime_now() >= push_from) {
            const auto step =
                co_await replay_.push(session, archive_patience, after(std::chrono::seconds(2)));
            if (step && step->replayed > std::exchange(replayed, step->replayed))
                deadline = after(host_.config().postgres.pg_ctl_timeout);
            if (!step || step->obstacle != ReplayObstacle::readers) pause = std::chrono::milliseconds(10);
        }
        co_await process_.changed().wait(after(pause));
    }
    configuration_.set_spec(StartSpec{.standby = false});
    replay_.forget();
    logins_.expect_members();
    co_return Status{};
}

// On a full volume, the server stays up only if it can recycle its WAL files before it needs another one.
asio::awaitable<void> Promotion::checkpoint_at_once() {
    const auto done = co_await sessions_.query("CHECKPOINT", after(std::chrono::hours(1)),
                                               {{"options", sql::superuser_settings()}});
    if (!done) log_.warning("checkpoint", done.error().message);
}

// Slowly, as clients are back by now.
asio::awaitable<void> Promotion::remove_spare_wal() {
    std::vector<std::string> names = names_in_wal(host_.data_dir()).value_or(std::vector<std::string>());
    std::erase_if(names, [](const std::string& name) { return !name.starts_with(kSetAside); });
    if (names.empty()) co_return;
    Worker worker(runtime_.loop(), "remove-files", 1);
    for (const std::string& name : names) {
        co_await pause_for(std::chrono::milliseconds(20));
        const auto remove = [path = host_.data_dir() + "/pg_wal/" + name] { return remove_file(path); };
        const auto removed = co_await call_on(worker, remove, std::chrono::hours(1));
        if (removed && !*removed) log_.warning("wal-not-removed", removed->error().message);
    }
}

}  // namespace pgherd::postgres
