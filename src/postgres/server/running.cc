// Starting, stopping and promoting. The postmaster is a child of the guard, which carries out the orders and
// tells when the postmaster has ended.
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "lib/eventloop/file_events.h"
#include "postgres/server/datadir.h"
#include "postgres/server/instance.h"
#include "postgres/server/wal_files.h"
#include "postgres/sql/own_session.h"

namespace pgherd::postgres {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// After SIGQUIT PostgreSQL itself kills its last processes within 5 s. If they still live then, the guard
// does it.
constexpr Duration kQuitPatience = seconds(8);
// What a standby gets to confirm the primary's WAL before a planned stop.
constexpr Duration kConfirmation = milliseconds(500);

// Wakes when postmaster.pid changes, whose eighth line is the server's status, or the guard reports
// something.
class LockFileWatch {
  public:
    LockFileWatch(EventLoop& loop, const std::string& data_dir, Notifier& changed)
        : changed_(changed), events_(loop, data_dir, Watched::entries, [this] {
              touched_ = true;
              changed_.notify();
          }) {}
    asio::awaitable<void> wait(Instant deadline) {
        if (!touched_)
            co_await changed_.wait(events_.working() ? deadline : std::min(deadline, after(kLook)));
        touched_ = false;
    }

  private:
    // The kernel may refuse another watch for this user. Then the caller looks again at this distance.
    static constexpr Duration kLook = milliseconds(20);
    Notifier& changed_;
    bool touched_ = false;
    FileEvents events_;
};

// The last FATAL message in the server's log, from this position on.
std::string last_words(const std::string& log_file, std::uintmax_t from) {
    std::ifstream log(log_file);
    log.seekg(static_cast<std::streamoff>(from));
    std::string line, words;
    while (std::getline(log, line))
        if (const auto at = line.find("FATAL:  "); at != std::string::npos) words = line.substr(at + 8);
    return words;
}

int signal_of(StopMode mode) {
    return mode == StopMode::smart ? SIGTERM : mode == StopMode::fast ? SIGINT : SIGQUIT;
}

}  // namespace

Async<void> Instance::arm(Instant deadline) {
    const std::int64_t limit =
        deadline == Instant::max() ? guard::kNever : deadline.time_since_epoch().count();
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().arm(limit, may_be_primary_)));
    co_return Status{};
}

Async<void> Instance::disarm() {
    // A paused cluster may have a primary without a lease, which may also be restarted.
    const bool primary = !gone() && may_be_primary_;
    PGHERD_CO_CHECK(co_await guard_.confirmed(primary ? guard_.client().arm(guard::kNever, true)
                                                      : guard_.client().disarm()));
    co_return Status{};
}

Async<void> Instance::send_signal(int number) {
    if (number == SIGHUP) settings_changed_ = loop_.clock().wall();
    const auto sent = co_await guard_.confirmed(guard_.client().signal(number));
    if (sent) co_return Status{};
    // If the guard hangs, the postmaster is signalled directly. Number and start time prove that it is the
    // same process.
    const guard::GuardStatus& status = guard_.status();
    const auto process = status.postmaster_pid > 0 ? process_info(status.postmaster_pid) : std::nullopt;
    if (sent.error().code == ErrorCode::conflict || !process || process->start != status.postmaster_start)
        co_return std::unexpected(sent.error());
    if (::kill(status.postmaster_pid, number) != 0)
        co_return fail(fmt::format("cannot signal PostgreSQL: {}", std::strerror(errno)));
    co_return Status{};
}

Async<void> Instance::adopt(pid_t pid) {
    auto adopted = co_await guard_.confirmed(guard_.client().adopt(pid));
    if (!adopted)
        co_return std::unexpected(
            with_context(std::move(adopted).error(),
                         fmt::format("cannot adopt the running PostgreSQL (process {})", pid)));
    log_.info("postgres-adopted", fmt::format("found PostgreSQL running as process {}", pid));
    told_to_end_ = false;
    may_be_primary_ = true;
    co_return Status{};
}

Async<void> Instance::await_ready(Instant deadline) {
    LockFileWatch watch(loop_, data_dir(), guard_.changed());
    while (true) {
        if (gone()) co_return fail(fmt::format("cannot start PostgreSQL: it {}", why_it_ended()));
        const auto lock = read_lock_file(data_dir());
        if (lock && *lock && (*lock)->pid == guard_.status().postmaster_pid &&
            ((*lock)->status == "ready" || (*lock)->status == "standby"))
            co_return Status{};
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout, "PostgreSQL does not accept connections yet");
        co_await watch.wait(deadline);
    }
}

Async<void> Instance::launch_once(bool as_primary, Instant deadline) {
    PGHERD_CO_TRY(const Binaries programs, binaries());
    if (const auto control = co_await read_control(); !control) co_return std::unexpected(control.error());
    PGHERD_CO_CHECK(co_await write_configuration());
    PGHERD_CO_CHECK(remove_former_locks());
    guard::StartOrder order{.argv = {programs.path("postgres"), "-D", data_dir(),
                                     "--config-file=" + config_dir() + "/postgresql.conf"},
                            .environment = server_environment(identity_),
                            .working_directory = data_dir(),
                            .as_primary = as_primary,
                            .change_user = identity_.change,
                            .uid = identity_.uid,
                            .gid = identity_.gid};
    order.groups.assign(identity_.groups.begin(), identity_.groups.end());
    for (const auto& [name, value] : command_line(render_input()))
        order.argv.push_back(fmt::format("--{}={}", name, value));
    if (!config_.log.dir.empty()) {
        order.log_file = fmt::format("{}/postgresql-{}.log", config_.log.dir, config_.name.text());
        if (!exists(order.log_file)) PGHERD_CO_CHECK(write_file(identity_, order.log_file, ""));
    }
    std::error_code ignored;
    const auto log_begins = std::filesystem::file_size(order.log_file, ignored);
    crashed_.reset();
    exit_text_.clear();
    // If the server ends before it is ready, this operation fails. The agent needs no event for that.
    told_to_end_ = true;
    struct Watched {
        Instance& instance;
        ~Watched() { instance.told_to_end_ = false; }
    } const watched{*this};
    may_be_primary_ = as_primary;
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().start(order)));
    auto ready = co_await await_ready(deadline);
    if (ready || !gone()) co_return ready;
    crashed_ = true;
    if (const std::string fatal = last_words(order.log_file, log_begins); !fatal.empty())
        ready.error().message = "cannot start PostgreSQL: " + fatal;
    co_return ready;
}

// If the server ends instead of starting, new settings may be the cause. Then it is started with former ones.
Async<void> Instance::launch(bool as_primary, Instant deadline) {
    const Status first = co_await launch_once(as_primary, deadline);
    Status started = first;
    for (const bool everything : {false, true}) {
        if (started || crashed_ != true) break;
        const auto other_settings = co_await go_back(everything, first.error().message);
        if (other_settings && *other_settings) started = co_await launch_once(as_primary, deadline);
    }
    if (started) co_return keep_settings();
    setback_.reset();
    co_return first;
}

Async<void> Instance::start(StartSpec spec, Duration timeout) {
    const Instant deadline = after(timeout);
    if (!gone())
        co_return fail(ErrorCode::conflict, "cannot start PostgreSQL: it runs already, or is not gone yet");
    PGHERD_CO_TRY(const auto postmaster, running_postmaster(data_dir()));
    if (postmaster) {
        PGHERD_CO_CHECK(co_await adopt(*postmaster));
        co_return co_await await_ready(deadline);
    }
    PGHERD_CO_TRY(const auto single, running_single_user(data_dir()));
    if (single)
        co_return fail(ErrorCode::conflict,
                       fmt::format("cannot start PostgreSQL: process {} works in {} in single-user mode",
                                   *single, data_dir()));
    PGHERD_CO_TRY(const DataDirectory state, examine(data_dir()));
    if (state != DataDirectory::valid)
        co_return fail(ErrorCode::conflict,
                       fmt::format("cannot start PostgreSQL: {} is no complete instance", data_dir()));
    PGHERD_CO_CHECK(remove_dangling_timelines(data_dir()));
    PGHERD_CO_CHECK(complete_first_wal_files(data_dir()));
    spec_ = spec;
    if (spec.standby) {
        PGHERD_CO_CHECK(write_file(identity_, data_dir() + "/standby.signal", ""));
    } else {
        PGHERD_CO_CHECK(remove_file(data_dir() + "/standby.signal"));
        if (custom_recovery_.empty()) PGHERD_CO_CHECK(remove_file(data_dir() + "/recovery.signal"));
    }
    co_return co_await launch(!spec.standby, deadline);
}

Async<void> Instance::await_end(Instant deadline) {
    Instant quit_at = deadline;
    bool quit = false;
    while (!gone()) {
        const Instant now = boottime_now();
        if (now >= quit_at) {
            static_cast<void>(co_await send_signal(quit ? SIGKILL : SIGQUIT));
            quit_at = now + kQuitPatience;
            quit = true;
        }
        co_await guard_.changed().wait(quit_at);
    }
    co_return Status{};
}

// PostgreSQL ends in order only when every connected standby has all of its WAL. All that are well confirm
// what there is within milliseconds.
Async<void> Instance::leave_stragglers(const MemberName& successor, Instant deadline) {
    const Instant limit = std::min(deadline, after(kConfirmation));
    PGHERD_CO_TRY(const auto session, co_await connect_local(deadline));
    PGHERD_CO_TRY(const Table now,
                  co_await session->query("SELECT pg_current_wal_flush_lsn() AS lsn", deadline));
    const std::string everything =
        fmt::format("coalesce(flush_lsn >= {}::pg_lsn, false)", quote_literal(now.at(0, "lsn")));
    const std::string standbys = "pg_stat_replication WHERE state IN ('catchup', 'streaming')";
    while (true) {
        PGHERD_CO_TRY(const Table missing,
                      co_await session->query(
                          fmt::format("SELECT count(*) AS standbys FROM {} AND NOT {}", standbys, everything),
                          deadline));
        if (missing.at(0, "standbys") == "0") co_return Status{};
        if (boottime_now() >= limit) break;
        co_await pause_for(milliseconds(5));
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

Async<void> Instance::stop(StopMode mode, std::optional<MemberName> successor, Instant deadline) {
    if (gone()) co_return Status{};
    if (!config_.postgres.before_stop.empty() && mode != StopMode::immediate) {
        const auto ran = co_await run_child(
            identity_,
            users_command(identity_, config_.postgres.before_stop, {}, tool_environment(identity_, {})),
            deadline);
        if (!ran || !ran->succeeded())
            log_.warning("before-stop", ran ? "before_stop " + ran->describe() : ran.error().message);
    }
    if (successor && mode != StopMode::immediate) {
        const auto done = co_await query("CHECKPOINT", deadline, {{"options", sql::superuser_settings()}});
        if (!done) log_.warning("checkpoint", done.error().message);
        const auto left = may_be_primary_ ? co_await leave_stragglers(*successor, deadline) : Status{};
        if (!left) log_.warning("standby-left-behind", left.error().message);
        // Such a server has no sessions that could end in order. If its recovery fails now (the disk is full,
        // for example), a fast stop can wait for ever.
        if (!left && recovers_from_a_crash(left.error())) mode = StopMode::immediate;
    }
    told_to_end_ = stopping_ = true;
    struct Told {
        Instance& instance;
        ~Told() { instance.told_to_end_ = instance.stopping_ = false; }
    } const told{*this};
    if (const auto sent = co_await send_signal(signal_of(mode)); !sent && !gone()) co_return sent;
    const Instant limit = mode == StopMode::immediate ? std::min(deadline, after(kQuitPatience)) : deadline;
    co_return co_await await_end(limit);
}

Async<void> Instance::restart(Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_CHECK(co_await stop(StopMode::fast, MemberName(), deadline));
    StartSpec spec = spec_.value_or(StartSpec{.standby = true});
    setback_.reset();
    PGHERD_CO_CHECK(co_await start(std::move(spec), std::max<Duration>(left_until(deadline), seconds(5))));
    if (setback_)
        co_return fail(ErrorCode::invalid,
                       "PostgreSQL runs again, with its former settings: " + setback_->why);
    co_return Status{};
}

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
    // Clients may be waiting, so PostgreSQL is not asked for what it has told already.
    Timeline current = std::max(seen_timeline_, identified_.timeline);
    if (!current.known()) {
        PGHERD_CO_TRY(const auto session, co_await connect_local(deadline, {{"replication", "database"}}));
        PGHERD_CO_TRY(current, co_await replayed_timeline(*session, deadline));
    }
    PGHERD_CO_CHECK(complete_first_wal_files(data_dir()));
    // These files are written at the last moment: a standby that is restarted with them refuses to start.
    PGHERD_CO_CHECK(pass_over_timelines(identity_, data_dir(), current, claimed));
    auto promoted = co_await end_recovery(deadline);
    if (!promoted && !promoted.error().maybe_done()) PGHERD_CO_CHECK(remove_dangling_timelines(data_dir()));
    co_return promoted;
}

// The server answers that it has left recovery a moment before the postmaster writes "ready".
Async<bool> Instance::has_left_recovery(std::unique_ptr<Connection>& session, Instant deadline) {
    if (!session) {
        PGHERD_CO_TRY(session, co_await connect_local(deadline));
    }
    PGHERD_CO_TRY(const Table answer,
                  co_await session->query("SELECT pg_is_in_recovery() AS standby", deadline));
    co_return answer.at(0, "standby") == "f";
}

Async<void> Instance::end_recovery(Instant deadline) {
    LockFileWatch watch(loop_, data_dir(), guard_.changed());
    // It counts only now, so it is not synced. PostgreSQL removes it.
    const std::string trigger = data_dir() + "/promote";
    if (!Descriptor(::open(trigger.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)))
        co_return fail(fmt::format("cannot promote: cannot write {}: {}", trigger, std::strerror(errno)));
    PGHERD_CO_CHECK(co_await send_signal(SIGUSR1));
    std::unique_ptr<Connection> session;
    Duration pause = milliseconds(5);
    while (true) {
        auto promoted = co_await has_left_recovery(session, deadline);
        if (promoted && *promoted) break;
        if (gone()) co_return fail(fmt::format("cannot promote: PostgreSQL {}", why_it_ended()));
        if (!promoted) {
            promoted.error().certainty = Certainty::maybe_done;
            co_return std::unexpected(
                with_context(std::move(promoted).error(), "cannot see whether PostgreSQL is promoted"));
        }
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout, "PostgreSQL does not finish its promotion in time",
                           Certainty::maybe_done);
        co_await watch.wait(std::min(deadline, after(pause)));
        pause = std::min<Duration>(pause * 2, milliseconds(50));
    }
    spec_ = StartSpec{.standby = false};
    co_return Status{};
}

Async<void> Instance::checkpoint() {
    PGHERD_CO_CHECK(
        co_await query("CHECKPOINT", after(std::chrono::hours(1)), {{"options", sql::superuser_settings()}}));
    // This is the first moment after a promotion in which nobody waits.
    if (const Status kept = co_await name_left_wal(after(seconds(30))); !kept)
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
