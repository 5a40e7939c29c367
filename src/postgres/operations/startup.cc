#include "postgres/operations/startup.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "lib/base/files.h"
#include "lib/base/port_use.h"
#include "lib/eventloop/file_events.h"
#include "postgres/config/archive.h"
#include "postgres/config/rendering.h"
#include "postgres/host/child.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/log_rotation.h"
#include "postgres/server/tablespace_watch.h"
#include "postgres/upgrade/job.h"
#include "postgres/upgrade/parameters.h"
#include "postgres/wal/clean_stop.h"
#include "postgres/wal/common_wal.h"
#include "postgres/wal/stored_wal.h"
#include "postgres/wal/wal_files.h"
#include "postgres/wal/wal_volume.h"

namespace pgherd::postgres {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kPortTopic = "port";

// Wakes when the guard sends a report or postmaster.pid changes. Its eighth line is the server's status.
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
    // The polling interval if the user's inotify limit is exhausted.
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

Async<void> Startup::await_ready(Instant deadline, std::optional<ControlData> control) {
    LockFileWatch watch(runtime_.loop(), host_.data_dir(), process_.changed());
    const int interrupts = interrupts_;
    const Instant slow_from = after(seconds(1));
    // The archive may supply a history file that this standby cannot follow. The standby then either never
    // becomes ready, or replays its own WAL past the fork.
    const auto cannot_follow_newest_timeline = [&](bool is_ready) {
        if (is_ready) return has_wal_past_newest_fork(host_.data_dir()).value_or(false);
        return boottime_now() >= slow_from &&
               is_newest_timeline_unreachable(host_.data_dir(), *control).value_or(false);
    };
    bool is_stopping = false;
    while (true) {
        if (process_.gone())
            co_return fail(fmt::format("cannot start PostgreSQL: it {}", process_.why_it_ended()));
        const auto lock = read_lock_file(host_.data_dir());
        const bool is_ready = lock && *lock && (*lock)->pid == process_.status().postmaster_pid &&
                              ((*lock)->status == "ready" || (*lock)->status == "standby");
        if (control && !is_stopping && cannot_follow_newest_timeline(is_ready)) {
            log_.warning("timeline-unreachable",
                         "restarting PostgreSQL, which cannot reach the newest timeline");
            PGHERD_CO_CHECK(co_await process_.send_signal(SIGINT));
            is_stopping = true;
        }
        if (is_ready && !is_stopping) co_return Status{};
        if (interrupts_ != interrupts) co_return fail(ErrorCode::cancelled, "the start was canceled");
        if (boottime_now() >= deadline)
            co_return fail(ErrorCode::timeout, "PostgreSQL is not yet accepting connections");
        replay_.watch_archive();
        co_await watch.wait(std::min(deadline, after(milliseconds(250))));
    }
}

Async<void> Startup::launch_once(bool as_primary, Instant deadline, bool own_timeline) {
    PGHERD_CO_TRY(const Binaries programs, host_.binaries());
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    PGHERD_CO_TRY(const bool from_backup, starts_from_backup(host_.data_dir()));
    PGHERD_CO_CHECK(co_await configuration_.write());
    PGHERD_CO_CHECK(files_.remove_former_locks());
    PGHERD_CO_CHECK(forget_clean_stop(host_.data_dir()));
    if (const Status withdrawn = withdraw_archive_permit(host_.config()); !withdrawn)
        log_.warning("archive-permit", withdrawn.error().message);
    guard::StartOrder order{.argv = {programs.path("postgres"), "-D", host_.data_dir(),
                                     "--config-file=" + host_.config_dir() + "/postgresql.conf"},
                            .environment = server_environment(host_.identity()),
                            .working_directory = host_.data_dir(),
                            .as_primary = as_primary,
                            .change_user = host_.identity().change,
                            .uid = host_.identity().uid,
                            .gid = host_.identity().gid};
    order.groups.assign(host_.identity().groups.begin(), host_.identity().groups.end());
    for (const auto& [name, value] : command_line(configuration_.render_input()))
        order.argv.push_back(fmt::format("--{}={}", name, value));
    order.log_file = server_log_path(host_.config());
    if (!order.log_file.empty() && !exists(order.log_file))
        PGHERD_CO_CHECK(write_file(host_.identity(), order.log_file, ""));
    std::error_code ignored;
    const auto log_begins = std::filesystem::file_size(order.log_file, ignored);
    // If the server exits before it is ready, this operation fails. The agent needs no event for that.
    const auto launching = process_.begin_launch(as_primary);
    if (!as_primary) crashes_.forget();
    replay_.forget();
    // The archive would restore the history files of later timelines.
    const bool without_archive =
        own_timeline || (configuration_.spec() && configuration_.spec()->own_wal_first);
    if (without_archive) PGHERD_CO_CHECK(replay_.commands().skip_archive(deadline));
    PGHERD_CO_CHECK(co_await process_.launch(order));
    std::optional<ControlData> watched;
    if (!as_primary && !from_backup && !own_timeline && configuration_.custom_recovery().empty())
        watched = control;
    auto ready = co_await await_ready(deadline, watched);
    if (without_archive) replay_.commands().use_archive();
    if (as_primary) logins_.expect_members();
    if (ready || !process_.gone()) co_return ready;
    process_.set_crashed(true);
    if (const std::string fatal = last_words(order.log_file, log_begins); !fatal.empty())
        ready.error().message = "cannot start PostgreSQL: " + fatal;
    co_return ready;
}

Async<void> Startup::move_wal_to_volume(std::string wal_dir) {
    PGHERD_CO_TRY(const WalMove move,
                  WalMove::plan(host_.identity(), host_.data_dir(), wal_dir, host_.config().name.text(),
                                runtime_.loop().clock().wall()));
    if (move.has_work())
        PGHERD_CO_CHECK(co_await upgrade::with_files(runtime_.loop(), host_.identity(),
                                                     [move] { return move.prepare(); }));
    if (move.place().empty()) co_return Status{};
    PGHERD_CO_CHECK(move.finish());
    log_.info("wal-moved", "pg_wal is now in " + move.place());
    co_return co_await upgrade::with_files(runtime_.loop(), host_.identity(), [move] { return move.tidy(); });
}

Status Startup::check_port() const {
    const PostgresConfig& config = host_.config().postgres;
    for (const std::string& host : config.listen_hosts)
        if (const Status usable = check_port_not_taken({host, config.port}); !usable)
            return fail("cannot start PostgreSQL: " + usable.error().message);
    return {};
}

// A standby makes for the newest timeline of which it has a history file, here or in the archive, and cannot
// start if it has already passed the point where that one branches off. Once it runs, it can be compared
// with its leader, and be rewound or promoted. A base backup needs the timelines that it was taken on.
Async<void> Startup::return_to_own_timeline() {
    PGHERD_CO_TRY(const bool from_backup, starts_from_backup(host_.data_dir()));
    if (from_backup) co_return fail("the instance starts from a backup");
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    PGHERD_CO_CHECK(forget_unreachable_timelines(host_.data_dir(), control));
    if (!has_wal_past_newest_fork(host_.data_dir()).value_or(false)) co_return Status{};
    co_return forget_later_timelines(host_.data_dir());
}

// A single failure is no evidence against the settings, so they get a second attempt.
Async<void> Startup::launch_again(bool as_primary, Instant deadline, Error failure) {
    const std::string why = failure.message;
    Status started = std::unexpected(std::move(failure));
    if (process_.crashed() != true) co_return started;
    bool own_timeline = false;
    if (!as_primary) own_timeline = (co_await return_to_own_timeline()).has_value();
    auto attempts = (co_await settings_.find_fallbacks()).value_or(std::vector<UserSettings>());
    if (own_timeline || !attempts.empty()) started = co_await launch_once(as_primary, deadline, own_timeline);
    for (UserSettings& instead : attempts) {
        if (started || process_.crashed() != true) break;
        settings_.fall_back(std::move(instead), why);
        started = co_await launch_once(as_primary, deadline, own_timeline);
    }
    co_return started;
}

Async<void> Startup::launch(bool as_primary, Instant deadline) {
    if (const std::string wal_dir = wal_dir_of(host_.config()); !wal_dir.empty()) {
        const Duration limit = left_until(deadline);  // the time of the copy does not count
        if (const Status moved = co_await move_wal_to_volume(wal_dir); !moved)
            co_return std::unexpected(with_context(moved.error(), "cannot keep the WAL in " + wal_dir));
        deadline = after(limit);
    }
    const Status first = co_await launch_once(as_primary, deadline);
    if (const Status port = !first && process_.gone() ? check_port() : Status{}; !port) {
        runtime_.troubles()[kPortTopic] = port.error().message;
        settings_.drop_setback();
        co_return port;
    }
    runtime_.troubles().erase(kPortTopic);
    if (first || co_await launch_again(as_primary, deadline, first.error()))
        co_return settings_.keep_settings(!configuration_.users_decide_who_logs_in());
    settings_.drop_setback();
    co_return first;
}

Async<void> Startup::start(StartSpec spec, Duration timeout) {
    const Instant deadline = after(timeout);
    if (!process_.gone())
        co_return fail(ErrorCode::conflict,
                       "cannot start PostgreSQL: it is already running or has not exited yet");
    PGHERD_CO_TRY(const auto postmaster, running_postmaster(host_.data_dir()));
    if (postmaster) {
        runtime_.troubles().erase(kPortTopic);
        PGHERD_CO_CHECK(co_await process_.adopt(*postmaster));
        co_return co_await await_ready(deadline);
    }
    PGHERD_CO_TRY(const auto single, running_single_user(host_.data_dir()));
    if (single)
        co_return fail(ErrorCode::conflict,
                       fmt::format("cannot start PostgreSQL: process {} is using {} in single-user mode",
                                   *single, host_.data_dir()));
    PGHERD_CO_CHECK(host_.check_complete("start PostgreSQL"));
    PGHERD_CO_CHECK(files_.check_volumes());
    if (spec.standby && !spec.upstream.none()) PGHERD_CO_CHECK(avoid_shared_tablespaces(host_));
    if (const auto control = co_await control_.read()) files_.make_room(control->redo);
    if (has_rewind_scratch(host_.data_dir()))
        PGHERD_CO_CHECK(co_await files_.remove_files(drop_rewind_scratch));
    PGHERD_CO_CHECK(remove_dangling_timelines(host_.data_dir()));
    if (spec.standby && !spec.upstream.none()) PGHERD_CO_CHECK(extend_short_wal_files(host_.data_dir()));
    PGHERD_CO_CHECK(complete_first_wal_files(host_.data_dir()));
    PGHERD_CO_TRY(const bool from_backup, starts_from_backup(host_.data_dir()));
    if (spec.own_wal_first ||
        (spec.standby && !from_backup && has_wal_past_newest_fork(host_.data_dir()).value_or(false)))
        PGHERD_CO_CHECK(forget_later_timelines(host_.data_dir()));
    configuration_.set_spec(spec);
    // With standby.signal it has no effect, but it would survive the promotion.
    if (configuration_.custom_recovery().empty())
        PGHERD_CO_CHECK(remove_file(host_.data_dir() + "/recovery.signal"));
    configuration_.set_awaited_slots({});
    co_await slots_.before_start(spec);
    if (spec.standby) {
        PGHERD_CO_TRY(const bool was_standby, is_there(host_.data_dir() + "/standby.signal"));
        if (!was_standby) co_await unarchived_.keep();
        PGHERD_CO_CHECK(write_file(host_.identity(), host_.data_dir() + "/standby.signal", ""));
    } else {
        PGHERD_CO_CHECK(remove_file(host_.data_dir() + "/standby.signal"));
    }
    co_return co_await launch(!spec.standby, deadline);
}

void Startup::interrupt() {
    ++interrupts_;
    process_.changed().notify();
}

Async<void> Startup::restart(Duration timeout) {
    const Instant deadline = after(timeout);
    if (!process_.gone() && settings_.rules_unchecked()) {
        PGHERD_CO_CHECK(co_await reloader_.reload());
        PGHERD_CO_CHECK(settings_.check_rules_allow_start());
    }
    PGHERD_CO_CHECK(co_await reloader_.learn_upstream());
    PGHERD_CO_CHECK(co_await shutdown_.stop(StopMode::fast, MemberName(), deadline, AfterStop::start));
    StartSpec spec = configuration_.spec().value_or(StartSpec{.standby = true});
    if (!spec.standby && !settings_.dynamic().pause &&
        control_state(host_.data_dir()) != ControlState::shut_down)
        co_return fail("PostgreSQL did not shut down cleanly, so the agent will run crash recovery");
    settings_.drop_setback();
    PGHERD_CO_CHECK(co_await start(std::move(spec), std::max<Duration>(left_until(deadline), seconds(5))));
    if (const auto& setback = settings_.last_setback())
        co_return fail(ErrorCode::invalid,
                       "PostgreSQL was restarted with its previous settings: " + setback->why);
    co_return Status{};
}

Async<void> Startup::restart_on_own_timeline() {
    const Duration timeout = host_.config().postgres.pg_ctl_timeout;
    log_.warning("timeline-unreachable", "restarting PostgreSQL, which cannot reach the newest timeline");
    PGHERD_CO_CHECK(co_await shutdown_.stop(StopMode::fast, std::nullopt, after(timeout)));
    // After an unclean shutdown, pg_control may not show that replay has passed the fork. PostgreSQL could
    // then switch to the later timeline and lose its own WAL.
    if (control_state(host_.data_dir()) != ControlState::shut_down_in_recovery)
        co_return fail("PostgreSQL did not shut down cleanly, so the agent will check its WAL");
    co_return co_await start({.own_wal_first = true},
                             std::max(timeout, settings_.dynamic().primary_start_timeout));
}

Async<bool> Startup::restart_for_slots(Upstream source, std::vector<std::string> names, Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_TRY(const bool available, co_await slots_.mark_for_copying(source, std::move(names)));
    if (!available) co_return false;
    PGHERD_CO_CHECK(co_await reloader_.learn_upstream());
    PGHERD_CO_CHECK(co_await shutdown_.stop(StopMode::fast, MemberName(), deadline));
    slots_.copy_from(std::move(source));
    const Status started = co_await start(configuration_.spec().value_or(StartSpec{.standby = true}),
                                          std::max<Duration>(left_until(deadline), seconds(5)));
    slots_.copy_from(std::nullopt);
    PGHERD_CO_CHECK(started);
    co_return true;
}

}  // namespace pgherd::postgres
