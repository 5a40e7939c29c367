#include "postgres/server/monitor.h"

#include <utility>

#include "lib/base/process_info.h"
#include "postgres/host/mounts.h"
#include "postgres/wal/discarded_wal.h"

namespace pgherd::postgres {

namespace {

// What the agent's own failed login implies for clients.
Logins logins_after(const Error& failure) {
    if (sql::refused_for_now(failure)) return Logins::refused;
    return sql::refused_as_full(failure) ? Logins::used_up : Logins::accepted;
}

}  // namespace

// Borrows the monitoring session for one query. A concurrent borrower gets none.
class Monitor::Loan {
  public:
    explicit Loan(Monitor& monitor)
        : monitor_(monitor), shared_(!std::exchange(monitor.session_in_use_, true)) {
        if (shared_) session = std::move(monitor.session_);
    }
    ~Loan() {
        if (!shared_) return;
        monitor_.session_in_use_ = false;
        if (session && session->ok() && !monitor_.process_.gone()) monitor_.session_ = std::move(session);
    }
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;

    std::unique_ptr<Connection> session;

  private:
    Monitor& monitor_;
    bool shared_;
};

Async<PostgresState> Monitor::poll(Instant deadline) {
    if (process_.gone()) {
        const Status adopted = co_await process_.adopt_running();
        if (!adopted) log_.warning("guard", adopted.error().message);
    }
    // A postmaster that is entering crash recovery answers nobody until it has freed its shared memory.
    const bool just_crashed = crashes_.take_news();
    const bool asked = observer_.postmaster_state() == Postmaster::running && !just_crashed;
    const bool as_before = asked && (co_await answers_as_before(deadline)).value_or(false);
    PostgresState state = as_before ? observer_.answer() : PostgresState{};
    const bool readable = as_before || observer_.read_directory(state);
    co_await observer_.read_process(state, crashes_);
    if (state.running() && just_crashed) {
        state.logins = Logins::refused;
        observer_.invalidate();
    } else if (state.running() && !as_before) {
        const auto answered = co_await ask_server(state, deadline);
        if (!answered) log_.debug("postgres-silent", answered.error().message);
        if (!answered && !state.in_recovery) state.logins = logins_after(answered.error());
        observer_.remember(state, answered && readable);
    }
    if (state.running() && !state.in_recovery) state.settings_read = false;  // it has not answered
    act_on_state(state);
    observer_.finish(state);
    state.troubles = runtime_.troubles();
    co_return state;
}

// Whether the last answer is still valid and the server is alive.
Async<bool> Monitor::answers_as_before(Instant deadline) {
    if (!observer_.nothing_changed() || !passwords_.former().empty()) co_return false;
    const Loan loan(*this);
    if (!loan.session) co_return false;
    const auto alive = co_await loan.session->ping(deadline);
    co_return alive.has_value();
}

// Runs observation_query(), and opens `session` if necessary.
Async<std::string> Monitor::query(std::unique_ptr<Connection>& session, Instant deadline) {
    if (!session || !session->ok()) {
        PGHERD_CO_TRY(session, co_await sessions_.connect(deadline));
    }
    auto answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    if (!answer && !session->ok() &&
        boottime_now() < deadline) {  // the session belonged to an earlier postmaster
        PGHERD_CO_TRY(session, co_await sessions_.connect(deadline));
        answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    }
    if (!answer && (co_await recovery_.regain_rights(*session, deadline)).value_or(false))
        answer = co_await session->query_prepared(std::string(observation_query()), deadline);
    if (!answer) co_return std::unexpected(std::move(answer).error());
    co_return answer->at(0, "json_build_object");
}

Async<void> Monitor::ask_server(PostgresState& state, Instant deadline) {
    Loan loan(*this);
    PGHERD_CO_TRY(const std::string text, co_await query(loan.session, deadline));
    // A session that outlives the postmaster and its WAL senders reports that no standby is streaming.
    if (process_.gone() || is_exiting_or_gone(process_.pid())) co_return fail("the postmaster has exited");
    PGHERD_CO_TRY(const ServerFacts facts, observer_.read_answer(text, state));
    process_.confirm_role(!*state.in_recovery);
    if (*state.in_recovery && !observer_.infer_timeline(state)) {
        auto replication = co_await sessions_.connect(deadline, {{"replication", "database"}});
        co_await observer_.ask_timeline(std::move(replication), state, deadline);
    }
    observer_.read_history_files(state);
    observer_.add_pending_restarts(facts, state);
    if (*state.in_recovery) co_await observer_.find_awaited_limits(state);
    co_return co_await act_on_answer(loan.session, facts, state, deadline);
}

// The steps that need a fresh answer. A failure skips the remaining ones.
Async<void> Monitor::act_on_answer(std::unique_ptr<Connection>& session, const ServerFacts& facts,
                                   PostgresState& state, Instant deadline) {
    PGHERD_CO_CHECK(co_await alter_system_.reset_managed_parameters(facts.loaded));
    state.altered = alter_system_.altered();
    crashes_.look_at_settings(facts, state);
    PGHERD_CO_CHECK(co_await replay_.supervise(facts, state));
    PGHERD_CO_CHECK(co_await logins_.make_room_for_members(*session, facts.senders_used_up, deadline));
    Status repaired = co_await accounts_.repair(*session, facts.accounts, state, deadline);
    // Give a borrowed WAL sender back as soon as ordinary connections are available.
    if (session->is_sender() && state.logins == Logins::accepted) session.reset();
    co_return repaired;
}

// A member without data may only be waiting for a leader, and would never find out by trying to clone.
void Monitor::look_for_unmounted_volume(const PostgresState& state) {
    const Status mounted = state.data == DataDirectory::absent ? check_mounted(host_.data_dir()) : Status{};
    if (!mounted)
        runtime_.troubles()[kVolumeTopic] = mounted.error().message;
    else if (unmounted_)
        runtime_.troubles().erase(kVolumeTopic);
    unmounted_ = !mounted;
}

// The steps of every round.
void Monitor::act_on_state(PostgresState& state) {
    if (state.postmaster == Postmaster::starting) replay_.watch_archive();
    if (state.primary()) replay_.end_cleanup_command();  // left over from its last restartpoint
    crashes_.look(state);
    logins_.look(state);
    unarchived_.resume_archiving(state);
    installed_.look(state, process_.pid());
    tablespaces_.look(state);
    log_file_.look();
    look_for_unmounted_volume(state);
    current_wal_.look(host_.data_dir(), state, runtime_.troubles());
    state.discarded_wal = recently_discarded_wal(host_.data_dir());
    slots_.complete(state);
}

}  // namespace pgherd::postgres
