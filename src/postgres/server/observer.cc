#include "postgres/server/observer.h"

#include <algorithm>
#include <utility>

#include "cluster/model/shared_limits.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/config/rendering.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/server/crash_watch.h"
#include "postgres/wal/room.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

namespace {

// How soon a failed check of the replayed timeline is repeated. PostgreSQL logs each refused login.
constexpr Duration kConfirmAgain = std::chrono::seconds(10);

bool same_value(const std::string& a, const std::string& b) {
    if (iequals(a, b)) return true;
    const auto first = parse_int(a), second = parse_int(b);
    if (first && second) return *first == *second;
    const auto on = [](const std::string& text) {
        return iequals(text, "on") || iequals(text, "true") || iequals(text, "yes") || text == "1";
    };
    const auto off = [](const std::string& text) {
        return iequals(text, "off") || iequals(text, "false") || iequals(text, "no") || text == "0";
    };
    return (on(a) && on(b)) || (off(a) && off(b));
}

// If so, the standby cannot have switched to one, and a failover need not wait for a replication session.
bool knows_no_later_timeline(const std::string& data_dir, Timeline streamed) {
    const auto newest = newest_timeline(data_dir);
    return streamed.known() && newest && *newest <= streamed;
}

// Where a later timeline's WAL file is missing, PostgreSQL reads that of an earlier one, even past the fork.
// It then receives WAL of the later timeline, which it can never replay.
bool has_missed_fork(const std::string& data_dir, WalPosition replayed, Timeline received) {
    if (!replayed.timeline.known() || replayed.timeline >= received) return false;
    const auto history = read_history(data_dir, received);
    return history && std::ranges::any_of(*history, [&](const HistoryLine& line) {
               return line.timeline == replayed.timeline && line.lsn < replayed.lsn;
           });
}

void disregard_received_wal(PostgresState& state) {
    if (state.receiver) state.receiver->streaming = false;
    state.position = state.received = state.replayed;
}

}  // namespace

// No SQL function reports it.
Async<Timeline> replayed_timeline(sql::Connection& session, Instant deadline) {
    PGHERD_CO_TRY(const sql::Table answer, co_await session.query("IDENTIFY_SYSTEM", deadline));
    PGHERD_CO_TRY(const std::uint64_t timeline, parse_uint(answer.at(0, "timeline")));
    co_return Timeline{static_cast<std::uint32_t>(timeline)};
}

Observer::Observer(Log& log, const Host& host, ControlFile& control, const Process& process,
                   const Settings& settings, const Configuration& configuration)
    : log_(log),
      host_(host),
      control_(control),
      process_(process),
      settings_(settings),
      configuration_(configuration) {}

Postmaster Observer::postmaster_state() {
    const guard::GuardStatus& status = process_.status();
    if (status.phase == guard::PostmasterPhase::none) return Postmaster::stopped;
    if (status.phase == guard::PostmasterPhase::draining || process_.stopping()) return Postmaster::stopping;
    const auto lock = read_lock_file(host_.data_dir());
    // If the file is unreadable, keep the last phase. A server that was never seen is assumed to be running.
    if (!lock) return phase_.postmaster == status.postmaster_pid ? phase_.seen : Postmaster::running;
    const bool its_own = *lock && (*lock)->pid == status.postmaster_pid;
    const std::string said = its_own ? (*lock)->status : "";
    phase_ = {status.postmaster_pid, said == "ready" || said == "standby" ? Postmaster::running
                                     : said == "stopping"                 ? Postmaster::stopping
                                                                          : Postmaster::starting};
    return phase_.seen;
}

// This is called every second, so each reason is logged once.
void Observer::tell_unreadable(PostgresState& state, const Error& why) {
    state.data = DataDirectory::unreadable;
    if (std::exchange(told_unreadable_, why.message) != why.message)
        log_.warning("postgres-unreadable", "cannot inspect the data directory: " + why.message);
}

Status Observer::look_at_directory(PostgresState& state) const {
    PGHERD_TRY(state.data, examine(host_.data_dir()));
    PGHERD_TRY(state.unregistered, is_there(unregistered_path(host_.data_dir())));
    PGHERD_TRY(state.standby_configured, is_there(host_.data_dir() + "/standby.signal"));
    PGHERD_TRY(const std::string interrupted, interrupted_operation(host_.data_dir()));
    state.half_rewound = state.data == DataDirectory::incomplete && interrupted == "rewind";
    return {};
}

bool Observer::read_directory(PostgresState& state) {
    const Status read = look_at_directory(state);
    if (!read) tell_unreadable(state, read.error());
    return read.has_value();
}

asio::awaitable<void> Observer::read_process(PostgresState& state, const CrashWatch& crashes) {
    state.room = room_left(host_.data_dir());
    state.postmaster = postmaster_state();
    state.ours = !process_.gone() && !process_.status().adopted;
    state.writes_ended = process_.writes_ended() && state.postmaster == Postmaster::stopping;
    const bool stopped = state.postmaster == Postmaster::stopped;
    // For a server that predates the agent, pg_control shows whether it has checkpointed since its promotion.
    if (state.data == DataDirectory::valid &&
        (state.writes_no_more() || crashes.crashed() || !control_.last())) {
        const auto control = co_await control_.read();
        if (control)
            state.control = *control;
        else
            log_.warning("postgres-control", control.error().message);
        if (control && !control->clean_shutdown() && (state.writes_no_more() || crashes.crashed())) {
            state.control->to_recover = wal_to_recover(host_.data_dir(), control->redo);
            control_.note_wal_to_recover(state.control->to_recover);
        }
        state.crashed = stopped && process_.crashed().value_or(true) && control && !control->clean_shutdown();
    } else if (state.postmaster != Postmaster::stopped || state.data != DataDirectory::unreadable) {
        state.control = control_.last();
    }
}

// A server that was once seen waiting for more WAL has replayed all of its own, even if it is busy again now.
void Observer::note_own_wal(PostgresState& state) {
    if (!state.reads_own_wal)
        has_read_own_wal_ = state.sessions_since;
    else if (state.sessions_since && state.sessions_since == has_read_own_wal_)
        state.reads_own_wal = false;
}

Result<ServerFacts> Observer::read_answer(const std::string& text, PostgresState& state) {
    PGHERD_TRY(ServerFacts facts, read_observation(text, state));
    if (missed_fork_ && missed_fork_ == state.sessions_since && state.standby())
        disregard_received_wal(state);
    note_own_wal(state);
    cache_.note_answer(text, facts, state);
    loaded_ = facts.loaded;
    state.settings_read = has_read_settings();
    standbys_ = facts.standbys;
    has_cleanup_command_ = facts.has_cleanup_command;
    return facts;
}

bool Observer::infer_timeline(PostgresState& state) {
    if (confirm_timeline_at_ && boottime_now() >= *confirm_timeline_at_) return false;
    if (state.streaming()) {
        // The first timeline has no fork that could have been missed.
        if (state.timeline == Timeline{1}) seen_timeline_ = std::max(seen_timeline_, state.timeline);
        return state.timeline <= seen_timeline_;
    }
    if (knows_no_later_timeline(host_.data_dir(), seen_timeline_))
        state.timeline = seen_timeline_;
    else if (identified_.replayed == state.replayed && state.replayed.valid())  // nothing was replayed since
        state.timeline = std::max(identified_.timeline, seen_timeline_);
    else
        return false;
    return true;
}

asio::awaitable<void> Observer::ask_timeline(Result<std::unique_ptr<sql::Connection>> session,
                                             PostgresState& state, Instant deadline) {
    Timeline replayed;
    if (session) {
        if (const auto identified = co_await replayed_timeline(**session, deadline)) {
            replayed = *identified;
            identified_ = {state.replayed, replayed};
        }
    }
    if (state.streaming()) seen_timeline_ = std::max(seen_timeline_, state.timeline);
    if (state.streaming() || confirm_timeline_at_) {
        confirm_timeline_at_ = replayed.known() ? std::nullopt : std::optional(after(kConfirmAgain));
        if (has_missed_fork(host_.data_dir(), {replayed, state.replayed}, seen_timeline_)) {
            missed_fork_ = state.sessions_since;
            seen_timeline_ = replayed;
            disregard_received_wal(state);
        }
    }
    if (!state.streaming()) state.timeline = std::max(replayed, seen_timeline_);
}

bool Observer::is_past_newest_fork() const {
    return has_missed_fork(host_.data_dir(), {answer_.timeline, answer_.replayed}, answer_.newest_timeline);
}

Status Observer::look_at_timelines(PostgresState& state) const {
    PGHERD_TRY(state.timeline_history, read_history(host_.data_dir(), state.timeline));
    PGHERD_TRY(state.newest_timeline, newest_timeline(host_.data_dir()));
    return {};
}

void Observer::read_history_files(PostgresState& state) {
    if (const Status read = look_at_timelines(state); !read) tell_unreadable(state, read.error());
}

void Observer::add_pending_restarts(const ServerFacts& facts, PostgresState& state) const {
    RenderInput input = configuration_.render_input();
    input.standby = state.in_recovery.value_or(false);
    const Parameters file = file_parameters(input);
    const Parameters line = wanted_command_line(input);
    for (const auto& [name, present] : facts.pending) {
        const auto wanted = file.find(name);
        state.pending_restart[name] = {present, wanted == file.end() ? std::string("?") : wanted->second};
    }
    for (const auto& [name, wanted] : line) {
        const auto present = facts.settings.find(name);
        if (present != facts.settings.end() && !same_value(present->second, wanted))
            state.pending_restart[name] = {present->second, wanted};
    }
    // The next restart tries these values again.
    const Settings::Setback* setback = settings_.setback();
    if (!setback) return;
    const auto value = [](const Parameters& parameters, const std::string& name) {
        const auto found = parameters.find(name);
        return found == parameters.end() ? std::string("?") : found->second;
    };
    for (const std::string& name : differences(setback->wanted, setback->instead))
        state.pending_restart[name] = {value(setback->instead.parameters, name),
                                       value(setback->wanted.parameters, name)};
}

// A standby starts with at least the limits in its pg_control, which follow the primary's through the WAL.
// Reading that file runs a program, so it is read only while a limit is being lowered.
asio::awaitable<void> Observer::find_awaited_limits(PostgresState& state) {
    for (const auto& [name, values] : state.pending_restart) {
        if (!control_.last() || !control_.last()->limits.contains(name)) continue;
        if (!is_lower(values.new_value, values.old_value)) continue;
        const auto control = co_await control_.read();
        if (control && control->limits.contains(name) && is_lower(values.new_value, control->limits.at(name)))
            state.awaited_limits.push_back(name);
    }
}

void Observer::remember(const PostgresState& state, bool complete) {
    cache_.conclude(state, complete);
    if (state.in_recovery.has_value()) answer_ = state;
}

void Observer::finish(PostgresState& state) {
    state.not_in_force = configuration_.not_in_force();
    if (state.data != DataDirectory::unreadable) told_unreadable_.clear();
}

void Observer::forget_server() {
    seen_timeline_ = {};
    identified_ = {};
    confirm_timeline_at_.reset();
    standbys_.clear();
}

}  // namespace pgherd::postgres
