// Observing: files, the guard, and one SELECT if anything may have changed since the last one. What does not
// answer in time is left out.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/host/datadir.h"
#include "postgres/server/crash_watch.h"
#include "postgres/server/installed_version.h"
#include "postgres/server/instance.h"
#include "postgres/server/login_watch.h"
#include "postgres/server/own_accounts.h"
#include "postgres/server/replay.h"
#include "postgres/server/room.h"
#include "postgres/server/slots.h"
#include "postgres/server/unarchived_wal.h"
#include "postgres/server/wal_files.h"

namespace pgherd::postgres {

namespace {

// An answer is asked for anew after this time, whatever the kernel says of the server's processes.
constexpr Duration kLongestTrust = std::chrono::seconds(5);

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

// Nothing is under way that goes on without a session: the standbys have all that there is, and this one has
// replayed it.
bool is_settled(const PostgresState& server) {
    const bool followed = std::ranges::all_of(server.replication, [&](const ReplicationRow& standby) {
        return standby.streams() && standby.flush_lsn >= server.position;
    });
    return followed && !server.flush_awaited && server.replayed >= server.received;
}

// Then a standby cannot have gone on to one, and a failover need not wait for the session that would tell.
bool knows_no_later_timeline(const std::string& data_dir, Timeline streamed) {
    const auto newest = newest_timeline(data_dir);
    return streamed.known() && newest && *newest <= streamed;
}

// What the failure of the agent's own login says of those of clients.
Logins logins_after(const Error& failure) {
    if (sql::refused_for_now(failure)) return Logins::refused;
    return sql::refused_as_full(failure) ? Logins::used_up : Logins::accepted;
}

}  // namespace

Postmaster Instance::postmaster_state() {
    const guard::GuardStatus& status = guard_.status();
    if (status.phase == guard::PostmasterPhase::none) return Postmaster::stopped;
    if (status.phase == guard::PostmasterPhase::draining || stopping_) return Postmaster::stopping;
    const auto lock = read_lock_file(data_dir());
    // If the file cannot be read now, the phase is the last one seen. A server that was never seen is taken
    // for a running one, and is asked.
    if (!lock) return phase_.postmaster == status.postmaster_pid ? phase_.seen : Postmaster::running;
    const bool its_own = *lock && (*lock)->pid == status.postmaster_pid;
    const std::string said = its_own ? (*lock)->status : "";
    phase_ = {status.postmaster_pid, said == "ready" || said == "standby" ? Postmaster::running
                                     : said == "stopping"                 ? Postmaster::stopping
                                                                          : Postmaster::starting};
    return phase_.seen;
}

Status Instance::look_at_directory(PostgresState& state) const {
    PGHERD_TRY(state.data, examine(data_dir()));
    PGHERD_TRY(state.unregistered, is_there(unregistered_path(data_dir())));
    PGHERD_TRY(state.standby_configured, is_there(data_dir() + "/standby.signal"));
    PGHERD_TRY(const std::string interrupted, interrupted_operation(data_dir()));
    state.half_rewound = state.data == DataDirectory::incomplete && interrupted == "rewind";
    return {};
}

Status Instance::look_at_timelines(PostgresState& state) const {
    PGHERD_TRY(state.timeline_history, read_history(data_dir(), state.timeline));
    PGHERD_TRY(state.newest_timeline, newest_timeline(data_dir()));
    return {};
}

// This is called every second, so each reason is logged once.
void Instance::tell_unreadable(PostgresState& state, const Error& why) {
    state.data = DataDirectory::unreadable;
    if (std::exchange(told_unreadable_, why.message) != why.message)
        log_.warning("postgres-unreadable", "cannot look at the data directory: " + why.message);
}

// The long-lived session, for the time of one question. A second question at the same time gets none.
class Instance::Loan {
  public:
    explicit Loan(Instance& instance)
        : instance_(instance), shared_(!std::exchange(instance.session_in_use_, true)) {
        if (shared_) session = std::move(instance.session_);
    }
    ~Loan() {
        if (!shared_) return;
        instance_.session_in_use_ = false;
        if (session && session->ok() && !instance_.gone()) instance_.session_ = std::move(session);
    }
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;

    std::unique_ptr<Connection> session;

  private:
    Instance& instance_;
    bool shared_;
};

// How long each process has run that may change what the server answers; the kernel counts it. These are the
// postmaster, which starts and buries all others, whatever works in a database, the checkpointer, which gives
// up slots, and the WAL writer, which is the first to wait for a disk that hangs while nobody commits. An
// idle server wakes them every few seconds. The WAL receiver runs all the time, but its title names the
// position that it has reached. Nothing: this cannot be told.
std::optional<std::string> Instance::runs() const {
    std::string runs;
    std::vector<pid_t> processes = workers_;
    processes.push_back(guard_.status().postmaster_pid);
    for (const pid_t process : processes) {
        const auto counted = read_file(fmt::format("/proc/{}/schedstat", process));
        if (!counted) return std::nullopt;
        runs += fmt::format("{}: {}", process, *counted);
    }
    if (answer_.primary()) return runs;
    const auto title = read_file(fmt::format("/proc/{}/cmdline", receiver_));
    const std::string reached = fmt::format("streaming {}", to_string(answer_.received));
    if (!title || !title->contains(reached)) return std::nullopt;
    return runs + reached;
}

// Whether the latest answer still holds: it was given twice, no process has run since that could change it,
// and the server is alive.
Async<bool> Instance::answers_as_before(Instant deadline) {
    const auto before = std::exchange(runs_, runs());
    const bool quiet = answer_holds_ && runs_ && runs_ == before;
    if (!quiet || boottime_now() >= ask_again_ || !former_passwords_.empty()) co_return false;
    const Loan loan(*this);
    if (!loan.session) co_return false;
    const auto alive = co_await loan.session->ping(deadline);
    co_return alive.has_value();
}

Async<PostgresState> Instance::observe(Instant deadline) {
    if (gone()) {
        if (const auto pid = running_postmaster(data_dir()); pid && *pid) {
            const auto adopted = co_await adopt(**pid);
            if (!adopted) log_.warning("guard", adopted.error().message);
        }
    }
    // A postmaster that begins a crash recovery answers nobody until it has freed its shared memory.
    const bool just_crashed = crashes_->take_news();
    const bool asked = postmaster_state() == Postmaster::running && !just_crashed;
    const bool as_before = asked && (co_await answers_as_before(deadline)).value_or(false);
    PostgresState state = as_before ? answer_ : PostgresState{};
    const Status directory = as_before ? Status{} : look_at_directory(state);
    if (!directory) tell_unreadable(state, directory.error());
    state.room = room_left(data_dir());
    state.postmaster = postmaster_state();
    state.ours = !gone() && !guard_.status().adopted;
    state.writes_ended = writes_ended_ && state.postmaster == Postmaster::stopping;
    const bool stopped = state.postmaster == Postmaster::stopped;
    // Of a server that ran before the agent, this tells whether it has made a checkpoint since its promotion.
    if (state.data == DataDirectory::valid && (state.writes_no_more() || crashes_->crashed() || !control_)) {
        const auto control = co_await read_control();
        if (control)
            state.control = *control;
        else
            log_.warning("postgres-control", control.error().message);
        if (control && !control->clean_shutdown() && (state.writes_no_more() || crashes_->crashed()))
            state.control->to_recover = control_->to_recover = wal_to_recover(data_dir(), control->redo);
        state.crashed = stopped && crashed_.value_or(true) && control && !control->clean_shutdown();
    } else if (state.postmaster != Postmaster::stopped || state.data != DataDirectory::unreadable) {
        state.control = control_;
    }
    if (state.running() && just_crashed) {
        state.logins = Logins::refused;
        answer_holds_ = false;
    } else if (state.running() && !as_before) {
        const auto answered = co_await ask_server(state, deadline);
        if (!answered) log_.debug("postgres-silent", answered.error().message);
        if (!answered && !state.in_recovery) state.logins = logins_after(answered.error());
        answer_holds_ = answer_holds_ && answered && directory && is_settled(state);
        answer_ = state;
        ask_again_ = after(kLongestTrust);
    }
    if (state.postmaster == Postmaster::starting) replay_->watch_archive();
    if (state.primary()) end_cleanup_command();  // of its last restartpoint
    crashes_->look(state);
    logins_->look(state);
    unarchived_->look(state);
    installed_->look(state);
    slots_->complete(state);
    state.not_in_force = not_in_force();
    state.troubles = troubles_;
    if (state.data != DataDirectory::unreadable) told_unreadable_.clear();
    co_return state;
}

Async<void> Instance::ask_server(PostgresState& state, Instant deadline) {
    Loan loan(*this);
    auto& session = loan.session;
    if (!session || !session->ok()) {
        PGHERD_CO_TRY(session, co_await connect_local(deadline));
    }
    auto answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    if (!answer && !session->ok() && boottime_now() < deadline) {  // it was of an earlier postmaster
        PGHERD_CO_TRY(session, co_await connect_local(deadline));
        answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    }
    if (!answer && (co_await accounts_->regain_rights(*session, deadline)).value_or(false))
        answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    if (!answer) co_return std::unexpected(std::move(answer).error());
    std::string text = answer->at(0, "json_build_object");
    PGHERD_CO_TRY(const ServerFacts facts, read_observation(text, state));
    note_own_wal(state);
    answer_holds_ = text == std::exchange(answer_text_, text) && !state.reads_own_wal;
    state.settings_read = !facts.loaded || *facts.loaded >= settings_changed_;
    workers_ = facts.workers;
    receiver_ = facts.receiver;
    standbys_ = facts.standbys;
    has_cleanup_command_ = facts.has_cleanup_command;
    may_be_primary_ = !*state.in_recovery;
    if (*state.in_recovery) {
        if (state.streaming())
            seen_timeline_ = std::max(seen_timeline_, state.timeline);
        else if (knows_no_later_timeline(data_dir(), seen_timeline_))
            state.timeline = seen_timeline_;
        else if (const auto replayed = co_await replayed_timeline(state.replayed, deadline))
            state.timeline = std::max(*replayed, seen_timeline_);
        else
            state.timeline = seen_timeline_;
    }
    if (const auto looked = look_at_timelines(state); !looked) tell_unreadable(state, looked.error());
    add_pending_restarts(facts, state);
    PGHERD_CO_CHECK(co_await look_at_altered(facts.loaded));
    state.altered = altered_;
    crashes_->look_at_settings(facts, state);
    PGHERD_CO_CHECK(co_await replay_->note(facts, state));
    PGHERD_CO_CHECK(co_await logins_->watch_senders(*session, facts.senders_used_up, deadline));
    Status looked = co_await accounts_->look(*session, facts.accounts, state, deadline);
    // The place of a WAL sender is only borrowed.
    if (session->is_sender() && state.logins == Logins::accepted) session.reset();
    co_return looked;
}

// A server that was seen once to wait for more WAL has replayed all its own. It need not be waiting at the
// next look.
void Instance::note_own_wal(PostgresState& state) {
    if (!state.reads_own_wal)
        has_read_own_wal_ = state.sessions_since;
    else if (state.sessions_since && state.sessions_since == has_read_own_wal_)
        state.reads_own_wal = false;
}

// It takes a session of its own. As long as nothing more has been replayed, the timeline is the same.
Async<Timeline> Instance::replayed_timeline(Lsn replayed, Instant deadline) {
    if (identified_.replayed == replayed && replayed.valid()) co_return identified_.timeline;
    PGHERD_CO_TRY(const auto session, co_await connect_local(deadline, {{"replication", "database"}}));
    PGHERD_CO_TRY(const Timeline timeline, co_await replayed_timeline(*session, deadline));
    identified_ = {replayed, timeline};
    co_return timeline;
}

// The timeline that a standby replays. No SQL function tells it, only IDENTIFY_SYSTEM.
Async<Timeline> Instance::replayed_timeline(Connection& session, Instant deadline) {
    PGHERD_CO_TRY(const Table answer, co_await session.query("IDENTIFY_SYSTEM", deadline));
    PGHERD_CO_TRY(const std::uint64_t timeline, parse_uint(answer.at(0, "timeline")));
    co_return Timeline{static_cast<std::uint32_t>(timeline)};
}

void Instance::add_pending_restarts(const ServerFacts& facts, PostgresState& state) const {
    RenderInput input = render_input();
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
    if (!setback()) return;
    const auto value = [](const Parameters& parameters, const std::string& name) {
        const auto found = parameters.find(name);
        return found == parameters.end() ? std::string("?") : found->second;
    };
    for (const std::string& name : setback_->differences())
        state.pending_restart[name] = {value(setback_->instead.parameters, name),
                                       value(setback_->wanted.parameters, name)};
}

}  // namespace pgherd::postgres
