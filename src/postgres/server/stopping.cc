// Stopping PostgreSQL. What may hold up a fast stop, and for how long, is in shutdown_watch.h.
#include <csignal>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/server_processes.h"
#include "postgres/server/crash_watch.h"
#include "postgres/server/instance.h"
#include "postgres/server/login_watch.h"
#include "postgres/server/shutdown_watch.h"
#include "postgres/server/slots.h"
#include "postgres/sql/own_session.h"

namespace pgherd::postgres {

namespace {

// After SIGQUIT PostgreSQL itself kills its last processes within 5 s. If they still live then, the guard
// does it.
constexpr Duration kQuitPatience = std::chrono::seconds(8);
// What a standby gets to confirm the primary's WAL before a planned stop.
constexpr Duration kConfirmation = std::chrono::milliseconds(500);
// What a postmaster that answers no connection gets to show that it has taken the signal.
constexpr Duration kHungPatience = std::chrono::seconds(1);
constexpr Duration kShutdownLook = std::chrono::milliseconds(100);
constexpr Duration kCheckpointLook = std::chrono::milliseconds(2);
constexpr Duration kCheckpointIsFresh = std::chrono::seconds(1);

int signal_of(StopMode mode) {
    return mode == StopMode::smart ? SIGTERM : mode == StopMode::fast ? SIGINT : SIGQUIT;
}

// A step before the stop must leave time for the stop itself.
Instant halfway_to(Instant deadline) {
    return after(left_until(deadline) / 2);
}

// A process that was stopped by a signal takes no other one but SIGKILL.
void continue_children(pid_t postmaster) {
    for (const pid_t child : children_of(postmaster)) ::kill(child, SIGCONT);
}

bool says_stopping(const std::string& data_dir) {
    const auto lock = read_lock_file(data_dir);
    return !lock || !*lock || (*lock)->status == "stopping";
}

}  // namespace

// PostgreSQL ends in order only when every connected standby has all of its WAL. All that are well confirm
// what there is within milliseconds.
Async<void> Instance::leave_stragglers(const MemberName& successor, Instant deadline) {
    const Instant limit = std::min(deadline, after(kConfirmation));
    PGHERD_CO_TRY(const auto session, co_await connect_local(deadline));
    PGHERD_CO_TRY(const Table now,
                  co_await session->query("SELECT pg_current_wal_flush_lsn() AS lsn", deadline));
    const std::string everything =
        fmt::format("coalesce(flush_lsn >= {}::pg_lsn, false)", quote_literal(now.at(0, "lsn")));
    // The consumers of logical slots confirm during the stop.
    const std::string standbys =
        "pg_stat_replication WHERE state IN ('catchup', 'streaming') AND NOT EXISTS (SELECT FROM "
        "pg_replication_slots WHERE active_pid = pid AND slot_type = 'logical')";
    while (true) {
        PGHERD_CO_TRY(const Table missing,
                      co_await session->query(
                          fmt::format("SELECT count(*) AS standbys FROM {} AND NOT {}", standbys, everything),
                          deadline));
        if (missing.at(0, "standbys") == "0") co_return Status{};
        if (boottime_now() >= limit) break;
        co_await pause_for(std::chrono::milliseconds(5));
    }
    PGHERD_CO_TRY(const Table left,
                  co_await session->query(
                      fmt::format("SELECT application_name, pg_terminate_backend(pid) FROM {0} AND NOT {1} "
                                  "AND application_name <> {2} AND EXISTS (SELECT FROM {0} AND {1})",
                                  standbys, everything, quote_literal(successor.text())),
                      deadline));
    for (std::size_t row = 0; row < left.rows.size(); ++row)
        log_.warning(
            "standby-left-behind",
            left.at(row, "application_name") + " is cut off or far behind, so the stop does not wait for it");
    co_return Status{};
}

// Whether the server has refused a connection because it recovers from a crash. Its lock file says "ready"
// then, as before the crash. A server that starts or stops says so there.
bool Instance::recovers_from_a_crash(const Error& refusal) const {
    if (!sql::refused_for_now(refusal)) return false;
    const auto lock = read_lock_file(data_dir());
    return lock && *lock && (*lock)->status == "ready";
}

// While clients still work. Gives the mode in which to stop.
Async<StopMode> Instance::prepare_stop(StopMode mode, std::optional<MemberName> successor, Instant deadline) {
    if (mode == StopMode::immediate) co_return mode;
    if (!config_.postgres.before_stop.empty()) {
        const auto ran = co_await run_child(
            identity_,
            users_command(identity_, config_.postgres.before_stop, {}, tool_environment(identity_, {})),
            logins_->hangs() ? std::min(deadline, after(kHungPatience)) : halfway_to(deadline));
        if (!ran || !ran->succeeded())
            log_.warning("before-stop", ran ? "before_stop " + ran->describe() : ran.error().message);
    }
    if (!successor || logins_->hangs()) co_return mode;
    continue_children(postmaster());
    static_cast<void>(co_await send_signal(SIGCONT));
    // On a standby it would run archive_cleanup_command, and the stop has as much to write without it.
    if ((may_be_primary_ || !has_cleanup_command_) &&
        boottime_now() >= buffers_written_ + kCheckpointIsFresh) {
        const auto done = co_await write_dirty_buffers(halfway_to(deadline));
        if (!done) log_.warning("checkpoint", done.error().message);
    }
    const auto left =
        may_be_primary_ ? co_await leave_stragglers(*successor, halfway_to(deadline)) : Status{};
    if (!left) log_.warning("standby-left-behind", left.error().message);
    if (may_be_primary_) co_await slots_->before_planned_stop();
    // Such a server has no sessions that could end in order. If its recovery fails now (the disk is full, for
    // example), a fast stop can wait for ever.
    co_return !left && recovers_from_a_crash(left.error()) ? StopMode::immediate : mode;
}

ShutdownPlan Instance::plan_shutdown(const std::optional<MemberName>& successor, AfterStop next) const {
    ShutdownPlan plan{.somebody_waits = next == AfterStop::start || !may_be_primary_ || !standbys_.empty()};
    plan.hands_over = may_be_primary_ && successor && next == AfterStop::nothing;
    for (const StandbySender& standby : standbys_) {
        if (run_state(standby.process) == 0) continue;
        plan.standbys.push_back(standby.process);
        if (may_be_primary_ && standby.user == config_.postgres.replication.username)
            plan.members.push_back(standby.process);
        if (may_be_primary_ && successor && standby.name == successor->text())
            plan.successor = standby.process;
    }
    return plan;
}

void Instance::note_end_of_writes() {
    if (gone() || std::exchange(writes_ended_, true)) return;
    if (events_) events_(PostgresEvent::writes_ended);
}

asio::awaitable<void> Instance::await_shutdown_checkpoint(Instant deadline) {
    while (control_state(data_dir()) != ControlState::shut_down) {
        if (gone() || boottime_now() >= deadline) co_return;
        co_await guard_.changed().wait(after(kCheckpointLook));
    }
    note_end_of_writes();
    // It is no primary any more, and may go on archiving when the lease has ended. A next one here needs the
    // deadline again.
    may_be_primary_ = false;
    const std::int64_t lease_end = guard_.status().deadline;
    if (co_await disarm() && lease_end != guard::kDisarmed)
        static_cast<void>(co_await guard_.confirmed(guard_.client().arm(lease_end, false)));
}

// Returns when the server has ended, or should end at once.
Async<void> Instance::see_shutdown_through(ShutdownPlan plan, Instant deadline) {
    const bool hands_over = plan.hands_over;
    ShutdownWatch watch(std::move(plan), boottime_now());
    while (true) {
        const Instant next_look = std::min(deadline, after(kShutdownLook));
        if (hands_over && !writes_ended_)
            co_await await_shutdown_checkpoint(next_look);
        else
            co_await guard_.changed().wait(next_look);
        if (gone()) co_return Status{};
        if (boottime_now() >= deadline) co_return fail(ErrorCode::timeout, "it does not stop in time");
        const std::vector<std::string> archive_status{data_dir() + "/pg_wal/archive_status"};
        const ShutdownStep step = watch.look(boottime_now(), control_state(data_dir()),
                                             server_processes(postmaster()), file_stamp(archive_status));
        if (step.gives_up) co_return fail(ErrorCode::timeout, "one of its processes does not end");
        end_cleanup_command();
        if (!step.senders.empty())
            log_.warning("sender-ended", fmt::format("these WAL senders hold up the stop, and are ended: {}",
                                                     fmt::join(step.senders, ", ")));
        for (const pid_t sender : step.senders) terminate_process(sender);
        if (step.archiver == 0) continue;
        log_.warning("archiver-ended",
                     "the stop does not wait for the archive; WAL files are archived later");
        // An archiver ends in order when its command is killed. One that runs a library has none.
        if (!kill_descendants(step.archiver)) ::kill(step.archiver, SIGKILL);
    }
}

Async<void> Instance::stop(StopMode mode, std::optional<MemberName> successor, Instant deadline,
                           AfterStop next) {
    if (gone()) co_return Status{};
    PGHERD_CO_TRY(mode, co_await prepare_stop(mode, successor, deadline));
    const bool hangs = logins_->hangs();
    ShutdownPlan plan = plan_shutdown(successor, next);
    told_to_end_ = stopping_ = true;
    struct Told {
        Instance& instance;
        ~Told() { instance.told_to_end_ = instance.stopping_ = false; }
    } const told{*this};
    // A crash recovery has no session to warn, and would take any other signal only after a while.
    const bool kills = mode == StopMode::immediate && crashes_->crashed();
    if (const auto sent = co_await send_signal(kills ? SIGKILL : signal_of(mode)); !sent && !gone())
        co_return sent;
    if (kills) note_end_of_writes();
    continue_children(postmaster());
    static_cast<void>(co_await send_signal(SIGCONT));
    if (hangs) {
        co_await await_end(std::min(deadline, after(kHungPatience)));
        if (!gone() && !says_stopping(data_dir())) static_cast<void>(co_await send_signal(SIGKILL));
    }
    if (mode != StopMode::fast) {
        co_await await_end(mode == StopMode::smart ? deadline : std::min(deadline, after(kQuitPatience)));
    } else if (!gone()) {
        const Status stopped = co_await see_shutdown_through(std::move(plan), deadline);
        if (!stopped)
            log_.warning("stop-immediate", "PostgreSQL is ended at once: " + stopped.error().message);
    }
    for (int signal = SIGQUIT; !gone(); signal = SIGKILL) {
        static_cast<void>(co_await send_signal(signal));
        co_await await_end(after(kQuitPatience));
    }
    co_return Status{};
}

asio::awaitable<void> Instance::await_end(Instant deadline) {
    while (!gone() && boottime_now() < deadline) co_await guard_.changed().wait(deadline);
}

}  // namespace pgherd::postgres
