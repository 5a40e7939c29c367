#include "agent/brain/instance.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/assert.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

Instance::Instance(Postgres& postgres, Clock& clock, Log& log, std::function<void()> changed)
    : postgres_(postgres), clock_(clock), log_(log), changed_(std::move(changed)) {
    postgres_.on_event(scope_.bind([this](PostgresEvent event) { on_event(event); }));
}

namespace {

// The data directory could not be read this time. What is known of it from before still holds.
void keep_what_was_known(PostgresState& now, const PostgresState& before) {
    if (now.data != DataDirectory::unreadable) return;
    now.unregistered = before.unregistered;
    now.standby_configured = before.standby_configured;
    now.newest_timeline = std::max(now.newest_timeline, before.newest_timeline);
    if (now.timeline == before.timeline && now.timeline_history.empty())
        now.timeline_history = before.timeline_history;
}

}  // namespace

void Instance::observe() {
    if (observing_) {
        observe_again_ = true;
        return;
    }
    observing_ = true;
    observe_again_ = false;
    const Instant begin = clock_.now();
    postgres_.observe(
        begin + 2s,
        scope_.bind([this, begin, after_end = ended_.has_value(),
                     waiting = std::exchange(await_next_look_, {})](Result<PostgresState> result) mutable {
            observations_.add(clock_.now() - begin);
            observation(std::move(result), after_end);
            for (Then& done : waiting) done();
        }));
}

void Instance::observe_anew(Then done) {
    await_next_look_.push_back(std::move(done));
    observe();
}

void Instance::observation(Result<PostgresState> result, bool after_end) {
    observing_ = false;
    if (result) {
        bool crashed = state_.crashed && result->postmaster == Postmaster::stopped;
        if (observed_) keep_what_was_known(*result, state_);
        wal_stands_still_ = result->primary() && result->flush_awaited && state_.flush_awaited &&
                            result->position == state_.position;
        state_ = std::move(*result);
        if (state_.postmaster != Postmaster::stopped || state_.data != DataDirectory::valid) forget_wal();
        if (state_.in_recovery && state_.postmaster_start_time != adopted_postmaster_)
            adopted_wal_ = ha::AdoptedWal::unread;
        // After a restart of the agent, the value that an earlier agent has set is in force.
        if (!sync_names_ && state_.in_recovery) sync_names_ = state_.synchronous_standby_names;
        state_.crashed = state_.crashed || crashed;
        observed_ = true;
    } else {
        log_.warning("postgres-not-observed",
                     with_context(result.error(), "cannot check the state of PostgreSQL").message);
    }
    // If looks take longer than a round, another is always due, so an operation must not wait for the last.
    if (observe_again_ && !after_end) return observe();
    if (after_end) {
        finished_ = std::exchange(ended_, std::nullopt);
        running_.reset();
        progress_.clear();
    }
    if (state_.synchronous_standby_names != sync_names_.value_or("") && !setting_sync_names_)
        sync_noted_.reset();
    if (observe_again_) observe();
    changed_();
}

void Instance::on_event(PostgresEvent event) {
    switch (event) {
        case PostgresEvent::postmaster_died:
            log_.warning("postgres-died", "PostgreSQL exited unexpectedly");
            break;
        case PostgresEvent::guard_fenced:
            log_.error("guard-fenced", "the guard terminated the primary because its lease expired");
            break;
        case PostgresEvent::process_crashed:
        case PostgresEvent::writes_ended:
        case PostgresEvent::logins_changed: return observe();
    }
    state_.postmaster = Postmaster::stopped;
    state_.crashed = true;
    // It was read before the server started, and may say "shut down in order as a primary" of a standby.
    state_.control.reset();
    observe();
}

void Instance::run(ha::Operation operation, std::string_view rule, Start start, bool as_primary,
                   Done<void> done) {
    PGHERD_ASSERT(!running_ && !ended_, "two operations of PostgreSQL at once");
    running_ = ha::RunningOperation{operation, clock_.now(), rule, as_primary};
    fenced_ = false;
    forget_wal();
    progress_.clear();
    log_.write({LogLevel::info,
                "operation-begins",
                std::string(ha::to_string(operation)),
                {{"rule", std::string(rule)}}});
    start(postgres_, scope_.bind([this, operation, rule, done = std::move(done)](Status result) mutable {
        PGHERD_ASSERT(running_ && !ended_, "an operation of PostgreSQL has ended twice");
        ended_ =
            ha::FinishedOperation{operation,          rule,
                                  result.has_value(), result ? "" : result.error().message,
                                  clock_.now(),       !result && result.error().code != ErrorCode::invalid};
        Duration took = clock_.now() - running_->since;
        if (result) {
            took_[std::string(ha::to_string(operation))] = took;
            log_.info("operation-done", fmt::format("{} took {}", ha::to_string(operation), to_text(took)));
        } else if (operation != ha::Operation::reload) {  // the agent logs that, but not each time
            log_.error("operation-failed", fmt::format("{} failed after {}: {}", ha::to_string(operation),
                                                       to_text(took), result.error().message));
        }
        if (operation == ha::Operation::start && result) state_.crashed = false;
        if (done) done(std::move(result));
        observe();
    }));
}

void Instance::fence(std::string_view rule) {
    // A repeated fence removes any deadline that a renewal has set since. It does not observe PostgreSQL,
    // because each observation causes a step, and that step would fence again.
    if (std::exchange(fenced_, true)) return postgres_.arm(clock_.now(), [](Status) {});
    log_.warning("fence", fmt::format("asking the guard to terminate PostgreSQL immediately ({})", rule));
    postgres_.arm(clock_.now(), scope_.bind([this](Status) { observe(); }));
}

void Instance::set_sync_names(std::string names) {
    if (setting_sync_names_ || clock_.now() < sync_names_not_before_) return;
    setting_sync_names_ = true;
    // The position that was noted for the earlier value does not hold for this one.
    sync_noted_.reset();
    // From now on every configuration has it. One that is applied meanwhile must not bring the former back.
    sync_names_ = names;
    postgres_.set_synchronous_standby_names(names, scope_.bind([this, names](Result<Lsn> noted) {
        setting_sync_names_ = false;
        if (noted) {
            log_.info("synchronous-standbys",
                      names.empty() ? "replication is now asynchronous" : "synchronous standbys: " + names);
            sync_noted_ = *noted;
            state_.synchronous_standby_names = names;
        } else {
            sync_names_not_before_ = clock_.now() + 1s;
            log_.warning("synchronous-standbys",
                         with_context(noted.error(), "cannot set synchronous_standby_names").message);
        }
        changed_();
    }));
}

void Instance::hurry_replay() {
    if (std::exchange(hurrying_, true)) return;
    postgres_.hurry_replay(scope_.bind([this](const Status& result) {
        hurrying_ = false;
        if (!result)
            log_.warning("replay", with_context(result.error(), "cannot speed up WAL replay").message);
    }));
}

void Instance::read_wal(WalPosition acknowledged) {
    if (state_.primary()) return read_adopted_wal(acknowledged);
    if (reading_wal_ != Reading::no) return;
    reading_wal_ = Reading::under_way;
    postgres_.read_wal(acknowledged, scope_.bind([this](const Result<WalOnDisk>& read) {
        if (!read) log_.warning("wal-unreadable", with_context(read.error(), "cannot check the WAL").message);
        const WalOnDisk wal = read.value_or(WalOnDisk{});
        if (std::exchange(reading_wal_, Reading::no) == Reading::under_way)
            stored_wal_ = {.end = wal.end, .read_at = clock_.now(), .rewritten = wal.rewritten};
        changed_();
    }));
}

// The end of the WAL is taken from the server, because a checkpoint may remove files while they are read.
void Instance::read_adopted_wal(WalPosition known) {
    if (std::exchange(reading_adopted_wal_, true)) return;
    adopted_postmaster_ = state_.postmaster_start_time;
    postgres_.read_wal(known, scope_.bind([this, known](const Result<WalOnDisk>& read) {
        if (!read) log_.warning("wal-unreadable", with_context(read.error(), "cannot check the WAL").message);
        observe_anew([this, known, wal = read.value_or(WalOnDisk{})] {
            reading_adopted_wal_ = false;
            if (!state_.primary() || state_.postmaster_start_time != adopted_postmaster_) return;
            const bool intact = !wal.rewritten && state_.position >= known.lsn;
            adopted_wal_ = intact ? ha::AdoptedWal::intact : ha::AdoptedWal::replaced;
            changed_();
        });
    }));
}

void Instance::forget_wal() {
    stored_wal_.reset();
    if (reading_wal_ == Reading::under_way) reading_wal_ = Reading::outdated;
}

Postgres::Progress Instance::progress_sink() {
    return scope_.bind([this](std::string text) { progress_ = std::move(text); });
}

}  // namespace pgherd::agent
