// The operations of an instance and its guard, and how its processes start and end.
#include <algorithm>

#include <fmt/format.h>

#include "sim/postgres/server.h"
#include "sim/postgres/server_detail.h"

namespace pgherd::sim {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr std::string_view kOneAtATime = "one operation of PostgreSQL at a time";

}  // namespace

// --- the frame of an operation

bool Server::begin(std::string_view operation, Done<void>& done) {
    world_.trace.note(member_, operation, 0, [this] { return describe(); });
    if (busy_) {
        world_.witness.violation(kOneAtATime,
                                 fmt::format("{} asks for {} while {} runs", name(), operation, operation_));
        world_.clock.post([done = std::move(done)]() mutable {
            done(fail(ErrorCode::conflict, "another operation is running"));
        });
        return false;
    }
    busy_ = true;
    operation_ = operation;
    done_ = std::move(done);
    return true;
}

void Server::finish(Status status) {
    if (!busy_) return;
    world_.trace.note(member_, status ? "operation done" : "operation failed", 0, [&] {
        return fmt::format("{}{}", operation_, status ? "" : ": " + status.error().message);
    });
    busy_ = false;
    if (auto done = std::exchange(done_, nullptr)) done(std::move(status));
}

void Server::aside(Duration delay, std::function<void()> then) {
    child_running_ = true;
    world_.clock.after(delay, [this, child = child_, then = std::move(then)] {
        if (child != child_) return;
        child_running_ = false;
        then();
    });
}

Status Server::may_lead() const {
    if (!guard_alive_ || !armed_until_ || *armed_until_ <= world_.clock.now())
        return fail(ErrorCode::conflict, "the guard is not armed: nothing may run as a primary");
    return {};
}

Server* Server::reachable(const Upstream& upstream) const {
    Server* server = world_.at(upstream.host);
    if (server == nullptr || server == this || !world_.network.both_ways(member_, server->member_))
        return nullptr;
    const bool answers =
        server->process_ == Process::running && !server->ending_ && !server->postmaster_hangs();
    return answers ? server : nullptr;
}

// --- coming up

bool Server::has_much_to_recover() const {
    return bytes_between(disk_.checkpoint.lsn, disk_.wal.end()) >= kBulk;
}

Duration Server::recovery_time() {
    const bool clean =
        disk_.control == ControlState::shut_down || disk_.control == ControlState::shut_down_in_recovery;
    if (clean) return world_.dice.between(milliseconds(60), milliseconds(250));
    return has_much_to_recover() || world_.dice.chance(0.03)
               ? world_.dice.between(seconds(2), seconds(12))
               : world_.dice.between(milliseconds(100), milliseconds(1200));
}

void Server::start(const StartSpec& spec, Duration timeout, Done<void> done) {
    if (!begin(spec.standby ? "start as a standby" : "start as a primary", done)) return;
    Status allowed{};
    if (disk_.directory == DataDirectory::foreign)
        world_.witness.violation(kForeign, name() + " would start what is no instance of its own");
    if (process_ != Process::stopped)
        allowed = fail(ErrorCode::conflict, "the server is running");
    else if (disk_.directory != DataDirectory::valid)
        allowed = fail(ErrorCode::conflict, "no instance here");
    else if (!guard_alive_)
        allowed = fail("no guard");
    else if (std::exchange(fail_next_, false) || !may_start_ || (full_ && world_.dice.chance(0.5)))
        allowed = fail("the server did not start");
    else if (disk_.major > kFirstMajor && !may_start_new_version_)
        allowed = fail("The new version did not start.");
    else if (!disk_.standby_signal && !can_become_consistent())
        allowed = fail("could not locate a valid checkpoint record");
    else if (!spec.standby)
        allowed = may_lead();
    if (!allowed) return later(milliseconds(20), [this, allowed] { finish(allowed); });
    if (disk_.standby_signal && !spec.standby)
        world_.witness.violation("a standby becomes a primary only by a promotion",
                                 name() + " is started as a primary");
    if (spec.own_wal_first) disk_.target = disk_.newest_known = disk_.wal.timeline();
    disk_.standby_signal = spec.standby;
    disk_.upstream = spec.standby ? spec.upstream : Upstream{};
    come_up(!spec.standby, timeout);
}

void Server::interrupt() {
    if (operation_ == "clone" && std::exchange(child_running_, false))
        ++child_;
    else if (operation_ != "start as a standby" || process_ != Process::starting)
        return;
    finish(fail(ErrorCode::cancelled, "it was canceled"));
}

void Server::come_up(bool as_primary, Duration timeout) {
    process_ = Process::starting;
    as_primary_ = as_primary;
    process_crashed_ = process_crashed_ && as_primary;
    recovery_ = true;
    crashed_ = false;
    started_ = world_.clock.wall();
    replayed_ = as_primary ? disk_.flushed : where_consistent();
    replay_planned_ = has_received_ = false;
    reads_own_wal_ = !as_primary;
    if (disk_.newest_known > disk_.target) disk_.target = {};
    checkpoint_replayed_ = disk_.checkpoint;
    use_sync_names(configured_sync_names_);
    const auto duration = recovery_time();
    if (as_primary && disk_.control != ControlState::shut_down)
        disk_.control = ControlState::in_crash_recovery;
    if (!as_primary) disk_.control = ControlState::in_archive_recovery;
    if (disk_.control != ControlState::shut_down) use_tables();
    later(duration, [this] { once_it_writes([this] { came_up(); }); });
    later(timeout, [this, operation = operation_] {
        if (process_ == Process::starting && busy_ && operation_ == operation)
            finish(fail(ErrorCode::timeout, "the server is still starting"));
    });
    later(seconds(1), [this] { watch_streams(); });
}

void Server::came_up() {
    if (ending_) return;
    if (!as_primary_ && !can_become_consistent() && disk_.upstream.none()) return;  // it waits for WAL
    use_tables();
    process_ = Process::running;
    process_crashed_ = recovers_by_itself_ = false;
    if (as_primary_) {
        // A bootstrap is the brain's work, so it ends with the brain.
        if (disk_.directory == DataDirectory::incomplete && busy_) {
            disk_.directory = DataDirectory::valid;
            disk_.unregistered = true;
        }
        disk_.control = ControlState::in_production;
        recovery_ = false;
        write_checkpoint();
        open();
    } else {
        read_own_wal();
    }
    note(as_primary_ ? "running as a primary" : "running as a standby");
    finish({});
}

void Server::open() {
    sessions_ = true;
    world_.witness.opened(*this);
}

// --- promotion

void Server::promote(Timeline claimed, Done<void> done) {
    if (!begin("promote", done)) return;
    Status allowed = may_lead();
    if (allowed && !standby()) allowed = fail(ErrorCode::conflict, "no running standby here");
    if (!allowed) return later(milliseconds(5), [this, allowed] { finish(allowed); });
    world_.witness.promoting(*this);
    as_primary_ = true;
    if (needs_a_restart())
        return later(seconds(60), [this] {
            finish(fail(ErrorCode::timeout, "the promotion does not end", Certainty::maybe_done));
        });
    end_readers();
    ++connecting_;
    disk_.flushed = disk_.wal.size();  // the receiver flushes when it ends
    close_receiver();
    ++connecting_;
    // The history file is written first. Numbers that are skipped get empty ones.
    const Timeline next =
        std::max(claimed, Timeline{std::max(disk_.newest_known, disk_.wal.timeline()).value + 1});
    disk_.target = disk_.newest_known = next;
    later(world_.dice.about(milliseconds(40)), [this, next] {
        // Nobody writes on the new timeline before its beginning is on disk.
        Then open = [this, next, run = run_] {
            if (run == run_) open_new_timeline(next);
        };
        if (hang_ == Hang::no) return open();
        wait_for_the_disk_.push_back(std::move(open));
    });
}

void Server::open_new_timeline(Timeline next) {
    replayed_ = disk_.flushed = disk_.wal.size();
    disk_.standby_signal = false;
    disk_.upstream = Upstream{};
    disk_.control = ControlState::in_production;
    recovery_ = false;
    ++promotions_;
    append(0, false, next);  // end of recovery
    world_.trace.note(member_, "promoted", next.value, [&] {
        return fmt::format("to timeline {} at {}", next.value, to_string(disk_.wal.end()));
    });
    world_.witness.new_timeline(*this, next);
    flush();
    open();
    // The checkpoint that follows is a slow one, unless somebody asks for it.
    later(world_.dice.between(seconds(3), seconds(30)), [this, next] {
        once_it_writes([this, next] {
            if (disk_.checkpoint.timeline < next) write_checkpoint();
        });
    });
    finish({});
}

// --- going down

void Server::stop(StopMode mode, const std::optional<MemberName>& successor, Instant deadline,
                  Done<void> done) {
    if (!begin(mode == StopMode::immediate ? "stop immediate" : "stop", done)) return;
    hands_over_ = successor.has_value();
    shut_down(mode, successor, deadline);
}

void Server::shut_down(StopMode mode, const std::optional<MemberName>& successor, Instant deadline) {
    if (process_ == Process::stopped) {
        return later(milliseconds(1), [this] { finish({}); });
    }
    if (ending_) return;  // gone() finishes the operation
    if (mode == StopMode::immediate || process_ == Process::starting || needs_a_restart())
        return end_all(world_.dice.between(milliseconds(2), milliseconds(40)), true, std::nullopt);
    later(std::max(deadline - world_.clock.now(), Duration{}),
          [this] { end_all(milliseconds(20), true, std::nullopt); });
    if (recovery_ && !as_primary_) {
        process_ = Process::stopping;
        return later(world_.dice.about(milliseconds(40)), [this] {
            disk_.control = ControlState::shut_down_in_recovery;
            disk_.checkpoint = checkpoint_replayed_;
            disk_.min_recovery = {disk_.wal.timeline_at(replayed_), disk_.wal.end_at(replayed_)};
            gone(true);
        });
    }
    if (recovery_)
        return end_all(world_.dice.between(milliseconds(2), milliseconds(40)), true,
                       std::nullopt);  // half promoted
    const auto first = successor ? world_.dice.about(milliseconds(100)) : Duration{};
    later(first, [this, successor] {
        once_it_writes([this, successor] {
            if (process_ != Process::running) return;
            if (full_ && world_.dice.chance(0.5)) return end_all(milliseconds(20), true, std::nullopt);
            if (!successor) return shut_down_primary();
            write_checkpoint();
            later(milliseconds(20), [this, successor, place = disk_.wal.size()] {
                leave_stragglers(*successor, place);
                shut_down_primary();
            });
        });
    });
}

// A standby that is cut off would hold up the stop until its connection is given up.
void Server::leave_stragglers(const MemberName& successor, std::size_t place) {
    const auto has_everything = [&](const StreamPtr& stream) { return stream->confirmed >= place; };
    if (std::ranges::none_of(sending_, has_everything)) return;
    for (const auto& stream : std::vector(sending_))
        if (!has_everything(stream) && stream->application_name != successor.text()) close_sender(stream);
}

void Server::shut_down_primary() {
    if (process_ != Process::running) return;
    process_ = Process::stopping;
    later(world_.dice.between(milliseconds(3), milliseconds(30)), [this] {
        close_sessions();
        later(world_.dice.about(milliseconds(15)), [this] {
            disk_.control = ControlState::shutting_down;
            waiting_for_senders_ = true;
            write_checkpoint();
        });
    });
}

// The last step of a clean stop: every standby that is still connected has confirmed the shutdown checkpoint.
void Server::senders_done() {
    if (!waiting_for_senders_ || disk_.flushed != disk_.wal.size()) return;
    if (hands_over_) {
        disk_.control = ControlState::shut_down;
        as_primary_ = false;
        end_writes();
    }
    for (const auto& stream : sending_)
        if (stream->confirmed < disk_.flushed) return;
    waiting_for_senders_ = false;
    disk_.control = ControlState::shut_down;
    // It may still archive.
    later(hands_over_ ? world_.dice.about(milliseconds(100)) : milliseconds(2), [this] { gone(true); });
}

void Server::end_writes() {
    if (!std::exchange(writes_ended_, true) && events_ && guard_alive_) events_(PostgresEvent::writes_ended);
}

// Every process gets SIGKILL (or SIGQUIT); the last one is gone `within`.
void Server::end_all(Duration within, bool told, std::optional<PostgresEvent> event) {
    if (process_ == Process::stopped || ending_) return;
    ending_ = true;
    process_ = Process::stopping;
    later(within, [this, told, event] {
        close_sessions();
        close_all_streams();
        wait_for_the_disk_.clear();
        const auto end = [this, told, event] {
            once_it_writes([this, told, event] {
                gone(told);
                if (event && events_ && guard_alive_) events_(*event);
            });
        };
        if (!as_primary_ || !has_much_to_recover()) return end();
        // It takes a while to free the memory.
        end_writes();
        later(world_.dice.about(milliseconds(200)), end);
    });
}

void Server::gone(bool told) {
    ++run_;
    wait_for_the_disk_.clear();
    const bool starting_over = told && restart_as_primary_.has_value() && busy_;
    process_ = Process::stopped;
    ending_ = flush_planned_ = replay_planned_ = receive_flush_planned_ = waiting_for_senders_ = false;
    recovers_by_itself_ = writes_ended_ = hands_over_ = false;
    checkpoint_under_way_.reset();
    replay_obstacle_.reset();
    hangs_since_.reset();
    stranger_.clear();
    crashed_ = !told;
    disk_.wal.truncate(disk_.flushed);
    close_sessions();
    close_all_streams();
    as_primary_ = false;
    recovery_ = true;
    note("gone", told ? 1 : 0);
    if (when_down_) std::exchange(when_down_, nullptr)();
    if (starting_over) {
        const bool as_primary = *std::exchange(restart_as_primary_, std::nullopt);
        if (std::exchange(takes_restored_, false)) take_restored();
        if (as_primary && !paused_ && (disk_.control != ControlState::shut_down || !can_become_consistent()))
            return finish(fail("it did not shut down cleanly"));
        if (const auto allowed = as_primary ? may_lead() : Status{}; !allowed) return finish(allowed);
        return come_up(as_primary, seconds(60));
    }
    restart_as_primary_.reset();
    takes_restored_ = false;
    if (!busy_ || child_running_) return;
    if (operation_.starts_with("stop"))
        finish({});
    else
        finish(fail("the server ended"));
}

// --- while it runs

void Server::follow(const Upstream& upstream, Done<void> done) {
    if (!begin("follow", done)) return;
    if (as_primary_)
        return later(milliseconds(2), [this] { finish(fail(ErrorCode::conflict, "this is a primary")); });
    if (needs_a_restart())
        return later(seconds(2), [this] { finish(fail(ErrorCode::timeout, "the setting is not read")); });
    if (upstream.none()) end_readers();
    later(world_.dice.about(milliseconds(20)), [this, upstream] {
        if (as_primary_) return finish(fail(ErrorCode::conflict, "this is a primary"));
        disk_.upstream = upstream;
        disk_.standby_signal = true;
        ++connecting_;
        close_receiver();
        connect_soon(milliseconds(5));
        if (process_ == Process::starting && !can_become_consistent()) came_up();
        finish({});
    });
}

void Server::restart(Duration, Done<void> done) {
    if (!begin("restart", done)) return;
    if (process_ == Process::stopped) return start_as_it_was();
    restart_as_primary_ = as_primary_;
    shut_down(StopMode::fast, {}, world_.clock.now() + seconds(60));
}

void Server::put_restored(Timeline timeline) {
    restored_ = Restored{disk_.flushed / 2 + 1, timeline};
}

void Server::restart_restored(Done<void> done) {
    if (!begin("restart with the restored data", done)) return;
    if (!restored_ || !primary())
        return later(milliseconds(2), [this] { finish(fail(ErrorCode::invalid, "nothing is restored")); });
    takes_restored_ = true;
    restart_as_primary_ = true;
    shut_down(StopMode::fast, std::nullopt, world_.clock.now() + seconds(60));
}

void Server::take_restored() {
    disk_.wal.truncate(restored_->size);
    disk_.checkpoint = {restored_->timeline, disk_.wal.end()};
    append(0, true, restored_->timeline);
    disk_.flushed = disk_.wal.size();
    disk_.min_recovery = {disk_.wal.timeline(), disk_.wal.end()};
    disk_.control = ControlState::shut_down;
    disk_.newest_known = restored_->timeline;
    note("the restored data takes over", restored_->timeline.value);
    world_.witness.new_timeline(*this, restored_->timeline);
    world_.witness.went_back(*this);
    restored_.reset();
}

void Server::start_as_it_was() {
    const bool as_primary = !disk_.standby_signal;
    Status allowed;
    if (disk_.directory != DataDirectory::valid)
        allowed = fail(ErrorCode::conflict, "no instance here");
    else if (as_primary)
        allowed = may_lead();
    if (!allowed) return later(milliseconds(2), [this, allowed] { finish(allowed); });
    come_up(as_primary, seconds(60));
}

void Server::reload(Done<void> done) {
    if (!begin("reload", done)) return;
    later(world_.dice.about(milliseconds(10)), [this] {
        if (process_ == Process::running && !postmaster_hangs()) use_sync_names(configured_sync_names_);
        finish({});
    });
}

void Server::checkpoint(Done<void> done) {
    if (!begin("checkpoint", done)) return;
    later(world_.dice.about(milliseconds(120)) + world_.slow_checkpoint, [this] {
        if (process_ != Process::running) return finish(fail("the server is not running"));
        once_it_writes([this] {
            if (!recovery_) write_checkpoint();
            finish({});
        });
    });
}

void Server::set_sync_names(std::string names, Done<Lsn> done) {
    world_.trace.note(member_, "set sync names", 0, [&] { return "'" + names + "'"; });
    configured_sync_names_ = names;
    world_.clock.after(world_.dice.about(milliseconds(8)), [this, names = std::move(names), run = run_,
                                                            done = std::move(done)]() mutable {
        if (run != run_ || process_ != Process::running) return done(fail("the server is not running"));
        if (postmaster_hangs() || configured_sync_names_ != names)
            return done(fail(ErrorCode::timeout, "the setting is not taken over", Certainty::maybe_done));
        use_sync_names(names);
        done(disk_.wal.end());
    });
}

void Server::sync_slots(std::set<std::string> wanted, Done<void> done) {
    world_.clock.after(world_.dice.about(milliseconds(3)),
                       [this, wanted = std::move(wanted), run = run_, done = std::move(done)]() mutable {
                           if (run != run_ || process_ != Process::running)
                               return done(fail("the server is not running"));
                           for (const auto& stream : sending_)
                               if (disk_.slots.contains(stream->slot))
                                   wanted.insert(stream->slot);  // one in use cannot be dropped
                           disk_.slots = std::move(wanted);
                           done({});
                       });
}

// --- the guard

// The guard executes its orders in the sequence in which they were sent.
Duration Server::guard_delay() {
    const Instant now = world_.clock.now();
    guard_busy_until_ = std::max(guard_busy_until_, now + world_.dice.about(world_.guard_answer));
    return guard_busy_until_ - now;
}

void Server::arm(Instant deadline, Done<void> done) {
    world_.clock.after(guard_delay(), [this, deadline, done = std::move(done)]() mutable {
        if (!guard_alive_) return;
        // A deadline that has passed already needs no watchdog.
        if (guard_refuses_ && deadline > world_.clock.now()) return done(fail("the watchdog cannot be used"));
        world_.trace.note(member_, "armed", static_cast<std::uint64_t>(deadline.time_since_epoch().count()),
                          [&] { return "for " + to_text(deadline - world_.clock.now()); });
        armed_until_ = deadline;
        const bool asked = deadline <= world_.clock.now();
        guard_timer_.reset();
        if (deadline != Instant::max())
            guard_timer_ = world_.clock.call_at(deadline, [this, asked] { fence(asked); });
        done({});
    });
}

void Server::disarm(Done<void> done) {
    world_.clock.after(guard_delay(), [this, done = std::move(done)]() mutable {
        if (!guard_alive_) return;
        note("disarmed");
        armed_until_.reset();
        guard_timer_.reset();
        // While the cluster is paused, a primary may go on and be restarted.
        if (as_primary_ && process_ != Process::stopped) armed_until_ = Instant::max();
        done({});
    });
}

// `asked`: the brain wants the primary to end at once.
void Server::fence(bool asked) {
    if (!as_primary_ || process_ == Process::stopped) return;
    if (!asked && !world_.guard_fences) return;
    if (!asked) world_.witness.fenced(*this);
    note("fenced by the guard");
    end_all(world_.dice.between(milliseconds(0), milliseconds(5)), true, PostgresEvent::guard_fenced);
}

}  // namespace pgherd::sim
