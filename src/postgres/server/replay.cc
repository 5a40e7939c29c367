// Ends what holds up the replay of a standby.
#include "postgres/server/replay.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/model/shared_limits.h"
#include "lib/base/text.h"
#include "postgres/host/controldata.h"
#include "postgres/host/server_processes.h"
#include "postgres/server/hangup.h"

namespace pgherd::postgres {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// For recovery_end_command, and for a restore_command that cannot be interrupted.
constexpr Duration kCommandPatience = seconds(5);
// The archive may be all that a standby cluster has of its source's last commits.
constexpr Duration kLastSourcePatience = seconds(30);

constexpr const char* kReplayQuestion =
    "SELECT pid, wait_event_type, wait_event, pg_last_wal_receive_lsn() AS received,"
    " pg_last_wal_replay_lsn() AS replayed, current_setting('primary_conninfo') AS upstream,"
    " (SELECT max(pid) FROM pg_stat_activity WHERE backend_type = 'walreceiver') AS receiver"
    " FROM pg_stat_activity WHERE backend_type = 'startup'";

// A query for the sessions to end next. PostgreSQL tells who holds a lock. Of a snapshot or a pinned page it
// tells only that there is one, so readers are ended from the oldest on, until replay goes on.
std::string conflicting_readers(const StartupWait& startup) {
    if (startup.type == "Lock")
        return fmt::format(
            "SELECT DISTINCT held.pid FROM pg_locks wanted JOIN pg_locks held USING (locktype, database, "
            "relation) WHERE wanted.pid = {0} AND NOT wanted.granted AND held.granted AND held.pid <> {0}",
            startup.process);
    const std::string readers =
        "SELECT pid FROM pg_stat_activity WHERE datid IS NOT NULL AND pid <> pg_backend_pid() AND ";
    if (startup.type == "BufferPin")
        return readers +
               "pid IN (SELECT pid FROM pg_locks WHERE locktype = 'relation' AND granted) "
               "ORDER BY xact_start LIMIT 1";
    if (startup.event == "RecoveryConflictSnapshot")
        return readers + "backend_xmin IS NOT NULL ORDER BY age(backend_xmin) DESC FETCH FIRST ROW WITH TIES";
    return readers + "xact_start IS NOT NULL";  // a dropped tablespace conflicts with every transaction
}

pid_t process_in(const Table& table, std::size_t row, std::string_view column) {
    return static_cast<pid_t>(parse_int(table.at(row, column)).value_or(0));
}

bool is_too_low(const std::map<std::string, std::string>& settings, const ControlData& control) {
    return std::ranges::any_of(control.limits, [&](const auto& limit) {
        const auto present = settings.find(limit.first);
        return present != settings.end() && is_lower(present->second, limit.second);
    });
}

// Whether the startup process has read its settings, since the postmaster has told it to.
class SettingsRead {
  public:
    void look() {
        if (process_ != 0) watch_.look(std::to_string(process_));
    }
    bool judge(const Replay::Step& step) {
        process_ = step.startup.process;
        if (std::exchange(replayed_, step.replayed) != step.replayed) ++positions_;
        // Behind any of these it may start a WAL receiver before it comes to its settings.
        if (step.obstacle && step.obstacle != ReplayObstacle::delay) watch_ = {};
        watch_.judge(step.startup.waits_for_wal() || step.obstacle == ReplayObstacle::delay);
        // It reads them before each record, and the first one that was seen to end may have begun earlier.
        // With limits that are too low it never goes on.
        return watch_.has_waited() || watch_.has_turned() || positions_ > 2 ||
               step.obstacle == ReplayObstacle::low_limits;
    }

  private:
    HangupWatch watch_;
    pid_t process_ = 0;
    Lsn replayed_;
    int positions_ = 0;
};

}  // namespace

Async<std::optional<ReplayObstacle>> Replay::find_obstacle(StartupWait startup, bool runs_command) {
    if (runs_command) co_return ReplayObstacle::restore_command;
    if (startup.waits_for_readers()) co_return ReplayObstacle::readers;
    if (startup.event == "RecoveryApplyDelay") co_return ReplayObstacle::delay;
    if (startup.event != "RecoveryPause") co_return std::nullopt;
    // PostgreSQL notes the primary's limits in pg_control before it pauses over them.
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    co_return is_too_low(running_settings_, control) ? ReplayObstacle::low_limits : ReplayObstacle::paused;
}

Async<void> Replay::end_readers(Connection& session, StartupWait startup, Instant deadline) {
    PGHERD_CO_TRY(const Table found, co_await session.query(conflicting_readers(startup), deadline));
    std::vector<pid_t> readers;
    for (std::size_t row = 0; row < found.rows.size(); ++row)
        readers.push_back(process_in(found, row, "pid"));
    if (readers.empty()) co_return Status{};
    log_.warning("readers-ended",
                 fmt::format("terminating sessions that block WAL replay: {}", fmt::join(readers, ", ")));
    for (const pid_t reader : readers) terminate_process(reader);
    co_await await_processes_end(readers, std::min(deadline, after(milliseconds(500))));
    // It sleeps for up to a second between its own looks. This signal only wakes it.
    if (startup.process == find_process(process_.pid(), ProcessKind::startup))
        ::kill(startup.process, SIGUSR1);
    co_return Status{};
}

Async<Replay::Step> Replay::push(std::unique_ptr<Connection>& session, Duration archive_patience,
                                 Instant deadline) {
    const bool runs_command = look_at_commands();
    skip_silent_archive(archive_patience);
    if (commands_.end_other_command(std::max(archive_patience, kCommandPatience)))
        log_.warning("recovery-command-ended", "terminated a hung recovery_end_command or restore_command");
    if (!session || !session->ok()) {
        PGHERD_CO_TRY(session, co_await sessions_.connect(deadline));
    }
    // Unless it sleeps, it may not have noticed yet that the former readers are gone.
    const bool sleeps = run_state(find_process(process_.pid(), ProcessKind::startup)) == 'S';
    PGHERD_CO_TRY(const Table answer, co_await session->query(kReplayQuestion, deadline));
    if (answer.rows.empty()) co_return fail(ErrorCode::conflict, "PostgreSQL is no longer a standby");
    Step step{.startup = {process_in(answer, 0, "pid"), answer.at(0, "wait_event_type"),
                          answer.at(0, "wait_event")},
              .received = parse_lsn(answer.at(0, "received")).value_or(Lsn{}),
              .replayed = parse_lsn(answer.at(0, "replayed")).value_or(Lsn{}),
              .has_upstream = !answer.at(0, "upstream").empty(),
              .receiver = process_in(answer, 0, "receiver")};
    PGHERD_CO_TRY(step.obstacle, co_await find_obstacle(step.startup, runs_command));
    if (step.obstacle == ReplayObstacle::readers && sleeps)
        PGHERD_CO_CHECK(co_await end_readers(*session, step.startup, deadline));
    if (step.obstacle == ReplayObstacle::paused) {
        log_.warning("replay-resumed", "resuming paused WAL replay because the cluster is waiting for it");
        PGHERD_CO_CHECK(co_await session->query("SELECT pg_wal_replay_resume()", deadline));
    }
    co_return step;
}

Async<void> Replay::catch_up(Duration archive_patience, Instant deadline) {
    std::unique_ptr<Connection> session;
    Lsn goal;
    while (true) {
        PGHERD_CO_TRY(const Step step, co_await push(session, archive_patience, after(seconds(1))));
        if (step.obstacle == ReplayObstacle::low_limits)
            co_return fail(ErrorCode::conflict,
                           "WAL replay cannot continue until a restart with higher limits");
        if (!goal.valid()) goal = step.received;
        const bool reached = step.startup.waits_for_wal() || (goal.valid() && step.replayed >= goal);
        if (step.obstacle ? step.obstacle == ReplayObstacle::delay : reached) co_return Status{};
        if (boottime_now() >= deadline) {
            if (!step.obstacle) co_return Status{};
            co_return fail(ErrorCode::timeout, "WAL replay is still blocked");
        }
        co_await pause_for(milliseconds(step.obstacle == ReplayObstacle::readers ? 2 : 10));
    }
}

// The process that replays WAL starts the one that receives it. So the latter stays away only when the former
// has read that there is nobody to receive from.
Async<void> Replay::await_receiver_end() {
    const Instant limit = after(seconds(10));
    Instant deadline = after(seconds(2));
    SettingsRead settings;
    std::unique_ptr<Connection> session;
    while (true) {
        settings.look();
        PGHERD_CO_TRY(const Step step, co_await push(session, kArchivePatience, after(seconds(2))));
        // The postmaster has signalled its children before it starts a session with the new setting.
        if (step.has_upstream) {
            session.reset();
        } else if (settings.judge(step)) {
            if (step.receiver == 0) co_return Status{};
            // PostgreSQL itself ends it only when all that it has received is replayed.
            terminate_process(step.receiver);
        }
        if (step.obstacle) deadline = std::min(limit, after(seconds(2)));
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout,
                           "timed out waiting for PostgreSQL to disconnect from its previous upstream");
        co_await pause_for(milliseconds(step.obstacle == ReplayObstacle::restore_command ? 10 : 1));
    }
}

Duration Replay::begin_promotion() {
    if (!lives_on_archive_) return kArchivePatience;
    commands_.use_archive();
    return kLastSourcePatience;
}

// The checkpointer runs archive_cleanup_command, and does nothing else meanwhile. A failure does no harm: the
// command runs again after the next restartpoint.
void Replay::end_cleanup_command() {
    if (observer_.has_cleanup_command() &&
        kill_descendants(find_process(process_.pid(), ProcessKind::checkpointer)))
        log_.warning("recovery-command-ended",
                     "terminated archive_cleanup_command because it was blocking a checkpoint");
}

}  // namespace pgherd::postgres
