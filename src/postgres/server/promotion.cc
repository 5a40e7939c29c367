// Promoting a standby, and the checkpoint that follows. Once a promotion has begun, it needs no session to
// end, and nothing that users do on this server holds it up (replay.h).
#include <cerrno>
#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/eventloop/worker.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/server_processes.h"
#include "postgres/server/instance.h"
#include "postgres/server/login_watch.h"
#include "postgres/server/replay.h"
#include "postgres/server/slots.h"
#include "postgres/server/wal_files.h"
#include "postgres/sql/own_session.h"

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

// A promotion removes the files that were kept for reuse one by one, each with an fsync. There are up to
// max_wal_size of them. One that cannot be renamed is left to PostgreSQL.
void set_spare_wal_aside(const std::string& data_dir) {
    const std::string wal = data_dir + "/pg_wal/";
    for (const std::string& name : spare_wal_files(data_dir).value_or(std::vector<std::string>()))
        if (std::rename((wal + name).c_str(), fmt::format("{}{}{}", wal, kSetAside, name).c_str()) != 0)
            break;
}

}  // namespace

Async<void> Instance::promote(Timeline claimed) {
    const Instant deadline = after(config_.postgres.pg_ctl_timeout);
    // From here on the guard counts the standby as a primary, which ends at the deadline.
    PGHERD_CO_TRY(const guard::GuardStatus status, co_await guard_.confirmed(guard_.client().status()));
    if (status.phase != guard::PostmasterPhase::running)
        co_return fail(ErrorCode::conflict, "cannot promote: PostgreSQL does not run");
    if (status.deadline == guard::kDisarmed)
        co_return fail(ErrorCode::conflict,
                       "cannot promote: there is no deadline by which a primary would be stopped");
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().arm(status.deadline, true)));
    may_be_primary_ = true;
    co_await slots_->before_promotion();
    // Clients may be waiting, so PostgreSQL is not asked for what it has told already.
    Timeline current = std::max(seen_timeline_, identified_.timeline);
    if (!current.known()) {
        PGHERD_CO_TRY(const auto session, co_await connect_local(deadline, {{"replication", "database"}}));
        PGHERD_CO_TRY(current, co_await replayed_timeline(*session, deadline));
    }
    PGHERD_CO_CHECK(complete_first_wal_files(data_dir()));
    // These files are written at the last moment: a standby that is restarted with them refuses to start.
    PGHERD_CO_CHECK(pass_over_timelines(identity_, data_dir(), current, claimed));
    set_spare_wal_aside(data_dir());
    auto promoted = co_await end_recovery();
    in_background(remove_spare_wal());
    if (!promoted && !promoted.error().maybe_done()) PGHERD_CO_CHECK(remove_dangling_timelines(data_dir()));
    co_return promoted;
}

// It is given up only when replay has stood still for pg_ctl_timeout. A long backlog takes as long as it
// takes.
Async<void> Instance::end_recovery() {
    const Duration archive_patience = replay_->begin_promotion();
    // It counts only now, so it is not synced. PostgreSQL removes it.
    const std::string trigger = data_dir() + "/promote";
    if (!Descriptor(::open(trigger.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)))
        co_return fail(fmt::format("cannot promote: cannot write {}: {}", trigger, std::strerror(errno)));
    PGHERD_CO_CHECK(co_await send_signal(SIGUSR1));
    const Instant push_from = after(kUnhinderedPromotion);
    Instant wake_at = after(kBetweenWakeUps);
    Instant deadline = after(config_.postgres.pg_ctl_timeout);
    std::unique_ptr<Connection> session;
    Lsn replayed;
    while (control_state(data_dir()) != ControlState::in_production) {
        if (gone()) co_return fail(fmt::format("cannot promote: PostgreSQL {}", why_it_ended()));
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout, "PostgreSQL does not finish its promotion in time",
                           Certainty::maybe_done);
        if (boottime_now() >= wake_at) {
            wake_startup(postmaster());
            wake_at = after(kBetweenWakeUps);
        }
        Duration pause = std::chrono::milliseconds(2);
        if (boottime_now() >= push_from) {
            const auto step =
                co_await replay_->push(session, archive_patience, after(std::chrono::seconds(2)));
            if (step && step->replayed > std::exchange(replayed, step->replayed))
                deadline = after(config_.postgres.pg_ctl_timeout);
            if (!step || step->obstacle != ReplayObstacle::readers) pause = std::chrono::milliseconds(10);
        }
        co_await guard_.changed().wait(after(pause));
    }
    spec_ = StartSpec{.standby = false};
    replay_->forget();
    logins_->expect_members();
    co_return Status{};
}

// Slowly, as clients are back by now.
asio::awaitable<void> Instance::remove_spare_wal() {
    std::vector<std::string> names = names_in_wal(data_dir()).value_or(std::vector<std::string>());
    std::erase_if(names, [](const std::string& name) { return !name.starts_with(kSetAside); });
    if (names.empty()) co_return;
    Worker worker(loop_, "remove-files", 1);
    for (const std::string& name : names) {
        co_await pause_for(std::chrono::milliseconds(20));
        const auto remove = [path = data_dir() + "/pg_wal/" + name] { return remove_file(path); };
        const auto removed = co_await call_on(worker, remove, std::chrono::hours(1));
        if (removed && !*removed) log_.warning("wal-not-removed", removed->error().message);
    }
}

// The promotion has asked for it. PostgreSQL tells nobody of its end.
Async<void> Instance::await_first_checkpoint(Instant deadline) {
    PGHERD_CO_TRY(const auto session, co_await connect_local(deadline));
    while (true) {
        PGHERD_CO_TRY(const Table last,
                      co_await session->query("SELECT timeline_id FROM pg_control_checkpoint()", deadline));
        if (parse_uint(last.at(0, "timeline_id")) == answer_.timeline.value || boottime_now() >= deadline)
            co_return Status{};
        co_await pause_for(std::chrono::milliseconds(100));
    }
}

Async<void> Instance::checkpoint() {
    end_cleanup_command();
    // PostgreSQL may have finished its own one meanwhile.
    if (!answer_.primary() || answer_.checkpoint.timeline < answer_.timeline) {
        static_cast<void>(co_await at_gentle_pace(&Instance::await_first_checkpoint));
        PGHERD_CO_CHECK(co_await query("CHECKPOINT", after(std::chrono::hours(1)),
                                       {{"options", sql::superuser_settings()}}));
    }
    // This is the first moment after a promotion in which nobody waits.
    if (const Status kept = co_await name_left_wal(after(std::chrono::seconds(30))); !kept)
        log_.warning("wal-not-kept",
                     "a standby that was away for several promotions may have to be copied anew: " +
                         kept.error().message);
    co_return Status{};
}

// A standby on an earlier timeline would wait for these files for ever.
Async<void> Instance::name_left_wal(Instant deadline) {
    const std::string wal = data_dir() + "/pg_wal/";
    PGHERD_CO_TRY(const std::vector<WalCopy> missing, missing_wal_files(data_dir()));
    for (const auto& [source, name] : missing) {
        // `.done` keeps PostgreSQL from archiving the copy, too. The archive has this half-filled file as
        // NAME.partial, and keeps NAME for the whole one, which only the former primary can have.
        PGHERD_CO_CHECK(
            write_file(identity_, wal + "archive_status/" + name + ".done", "", 0600, Sync::later));
        // PostgreSQL removes files of this name when it starts.
        const std::string copy = wal + "xlogtemp.pgherd";
        PGHERD_CO_TRY(const ChildResult copied,
                      co_await run_child(identity_,
                                         {.argv = {"/bin/cp", "--reflink=auto", wal + source, copy},
                                          .environment = tool_environment(identity_, {})},
                                         deadline));
        if (!copied.succeeded())
            co_return fail(fmt::format("cannot copy {}: cp {}", name, copied.describe()));
        if (std::rename(copy.c_str(), (wal + name).c_str()) != 0)
            co_return fail(fmt::format("cannot rename {}: {}", copy, std::strerror(errno)));
    }
    co_return Status{};
}

}  // namespace pgherd::postgres
