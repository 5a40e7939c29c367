#include "steward/pooler/primary_session.h"

#include "lib/base/text.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLogin = 2s;            // what a server gets to let us in
constexpr Duration kRetry = 50ms;          // before the next attempt, while clients wait
constexpr Duration kRetryRefused = 200ms;  // … and while they do not
constexpr Duration kRetryForeign = 5s;     // in a standby cluster, whose source may never create our login
constexpr Duration kUsualPromotion = 2s;   // as long as it usually takes at most …
constexpr Duration kQuickLook = 5ms;       // … it is asked that often whether it is over …
constexpr Duration kSlowLook = 50ms;       // … and so often afterwards

constexpr const char* kPrimaryQuery =
    "SELECT pg_is_in_recovery() AS standby, current_setting('server_version_num')::int / 10000 AS major";

}  // namespace

void PrimarySession::follow(const std::optional<Endpoint>& primary, sql::ConnectionParameters parameters,
                            bool read_only) {
    if (primary) {
        parameters["host"] = primary->host;
        parameters["port"] = std::to_string(primary->port);
    } else {
        parameters.clear();
    }
    if (parameters == parameters_ && read_only == read_only_) return;
    parameters_ = parameters;
    read_only_ = read_only;
    if (watched_) watched_->signal_news(0, 0);
    watched_ = nullptr;
    tasks_.close();
    state_ = State::untried;
    trouble_.clear();
    ++number_;
    if (primary) tasks_.spawn(stay(std::move(parameters), number_));
}

// A cancelled wait returns before the coroutine is unwound, so the number tells whether this one still
// counts.
asio::awaitable<void> PrimarySession::stay(sql::ConnectionParameters parameters, std::uint64_t number) {
    while (true) {
        auto session = co_await sql::Connection::open(parameters, after(kLogin));
        if (number != number_) co_return;
        const Status writes =
            session ? co_await await_promotion(**session, number) : std::unexpected(session.error());
        if (number != number_) co_return;
        if (writes) {
            trouble_.clear();
            become(State::open);
            co_await await_end(**session, number);
            if (number != number_) co_return;
            trouble_ = "the primary closed the connection";
            become(State::broken);
            continue;
        }
        trouble_ = writes.error().message;
        const bool refused = sql::refused_by_running_server(writes.error());
        become(refused ? State::refused : State::broken);
        const Duration after_refusal = read_only_ ? kRetryForeign : kRetryRefused;
        co_await pause_for(refused ? after_refusal : kRetry);
        if (number != number_) co_return;
    }
}

// A new primary is still a standby for a while. Nothing tells the end of that, and a new session for each
// look would cost more than the rest of the promotion.
Async<void> PrimarySession::await_promotion(sql::Connection& session, std::uint64_t number) {
    const Instant usual_end = after(kUsualPromotion);
    while (true) {
        PGHERD_CO_TRY(const sql::Table answer, co_await session.query(kPrimaryQuery, after(kLogin)));
        if (number != number_) co_return Status{};
        major_ = static_cast<int>(parse_int(answer.at(0, "major")).value_or(0));
        in_recovery_ = answer.at(0, "standby") == "t";
        if (read_only_ || !in_recovery_) co_return Status{};
        trouble_ = "the new primary is still a standby";
        become(State::standby);
        co_await pause_for(boottime_now() < usual_end ? kQuickLook : kSlowLook);
        if (number != number_) co_return Status{};
    }
}

asio::awaitable<void> PrimarySession::await_end(sql::Connection& session, std::uint64_t number) {
    watched_ = &session;
    if (process_) session.signal_news(process_, signal_);
    while (session.ok()) {
        co_await session.wait_for_news();
        if (number != number_) co_return;
        // A server that dies may say so before it ends our session. Clients must not go on for that moment.
        if (session.ok()) std::ignore = co_await session.ping(after(kLogin));
        if (number != number_) co_return;
        if (process_) signalled_();
    }
    watched_ = nullptr;
}

void PrimarySession::signal(pid_t process, int signal) {
    if (process == process_) return;
    process_ = process;
    signal_ = signal;
    if (watched_) watched_->signal_news(process, signal);
}

void PrimarySession::become(State state) {
    if (std::exchange(state_, state) != state) changed_();
}

}  // namespace pgherd::steward
