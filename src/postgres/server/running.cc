// Starting PostgreSQL. The postmaster is a child of the guard, which carries out the orders and
// tells when the postmaster has ended.
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "lib/base/files.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "lib/eventloop/file_events.h"
#include "postgres/host/datadir.h"
#include "postgres/server/archive.h"
#include "postgres/server/common_wal.h"
#include "postgres/server/crash_watch.h"
#include "postgres/server/instance.h"
#include "postgres/server/login_watch.h"
#include "postgres/server/replay.h"
#include "postgres/server/slots.h"
#include "postgres/server/stored_wal.h"
#include "postgres/server/unarchived_wal.h"
#include "postgres/server/wal_files.h"
#include "postgres/server/wal_volume.h"
#include "postgres/upgrade/job.h"

namespace pgherd::postgres {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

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
        replay_->watch_archive();
        co_await watch.wait(std::min(deadline, after(milliseconds(250))));
    }
}

Async<void> Instance::launch_once(bool as_primary, Instant deadline) {
    PGHERD_CO_TRY(const Binaries programs, binaries());
    if (const auto control = co_await read_control(); !control) co_return std::unexpected(control.error());
    PGHERD_CO_CHECK(co_await write_configuration());
    PGHERD_CO_CHECK(remove_former_locks());
    if (const Status withdrawn = withdraw_archive_permit(config_); !withdrawn)
        log_.warning("archive-permit", withdrawn.error().message);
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
    if (!as_primary) crashes_->forget();
    replay_->forget();
    // The archive would bring the history files of later timelines back.
    const bool without_archive = spec_ && spec_->own_wal_first;
    if (without_archive) PGHERD_CO_CHECK(replay_->commands().skip_archive(deadline));
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().start(order)));
    auto ready = co_await await_ready(deadline);
    if (without_archive) replay_->commands().use_archive();
    if (as_primary) logins_->expect_members();
    if (ready || !gone()) co_return ready;
    crashed_ = true;
    if (const std::string fatal = last_words(order.log_file, log_begins); !fatal.empty())
        ready.error().message = "cannot start PostgreSQL: " + fatal;
    co_return ready;
}

Async<void> Instance::move_wal_to_volume(std::string wal_dir) {
    PGHERD_CO_TRY(const WalMove move,
                  WalMove::plan(identity_, data_dir(), wal_dir, config_.name.text(), loop_.clock().wall()));
    if (move.has_work())
        PGHERD_CO_CHECK(co_await upgrade::with_files(loop_, identity_, [move] { return move.prepare(); }));
    if (move.place().empty()) co_return Status{};
    PGHERD_CO_CHECK(move.finish());
    log_.info("wal-moved", "pg_wal is now in " + move.place());
    co_return co_await upgrade::with_files(loop_, identity_, [move] { return move.tidy(); });
}

// If the server ends instead of starting, new settings may be the cause. Then it is started with former ones.
Async<void> Instance::launch(bool as_primary, Instant deadline) {
    if (const std::string wal_dir = wal_dir_of(config_); !wal_dir.empty()) {
        const Duration limit = left_until(deadline);  // the time of the copy does not count
        if (const Status moved = co_await move_wal_to_volume(wal_dir); !moved)
            co_return std::unexpected(with_context(moved.error(), "cannot keep the WAL in " + wal_dir));
        deadline = after(limit);
    }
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
    PGHERD_CO_CHECK(check_linked_wal(data_dir(), wal_dir_of(config_)));
    if (has_rewind_scratch(data_dir())) PGHERD_CO_CHECK(co_await remove_files(drop_rewind_scratch));
    PGHERD_CO_CHECK(remove_dangling_timelines(data_dir()));
    PGHERD_CO_CHECK(complete_first_wal_files(data_dir()));
    if (spec.own_wal_first) PGHERD_CO_CHECK(forget_later_timelines(data_dir()));
    spec_ = spec;
    // Beside standby.signal it would do nothing, but outlast the promotion.
    if (custom_recovery_.empty()) PGHERD_CO_CHECK(remove_file(data_dir() + "/recovery.signal"));
    co_await slots_->before_start(spec);
    if (spec.standby) {
        if (!exists(data_dir() + "/standby.signal")) co_await unarchived_->keep();
        PGHERD_CO_CHECK(write_file(identity_, data_dir() + "/standby.signal", ""));
    } else {
        PGHERD_CO_CHECK(remove_file(data_dir() + "/standby.signal"));
    }
    co_return co_await launch(!spec.standby, deadline);
}

Async<void> Instance::restart(Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_CHECK(co_await stop(StopMode::fast, MemberName(), deadline, AfterStop::start));
    StartSpec spec = spec_.value_or(StartSpec{.standby = true});
    if (!spec.standby && !wanted_.dynamic.pause && control_state(data_dir()) != ControlState::shut_down)
        co_return fail("PostgreSQL did not shut down cleanly, so the agent recovers it as after a crash");
    setback_.reset();
    PGHERD_CO_CHECK(co_await start(std::move(spec), std::max<Duration>(left_until(deadline), seconds(5))));
    if (setback_)
        co_return fail(ErrorCode::invalid,
                       "PostgreSQL runs again, with its former settings: " + setback_->why);
    co_return Status{};
}

}  // namespace pgherd::postgres
