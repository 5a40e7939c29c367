// How a session changes servers: at an idle point its state is read back, the client is held, and the same
// state is built on the next server. The old connection stays open as long as its server runs, so it still
// delivers notifications, and the session simply goes on there if the stop is called off.
#include <fmt/format.h>

#include "gateway/session/session.h"

namespace pgherd::gateway {
namespace {

using api::SessionLoss;

constexpr Duration kReadBackTime = std::chrono::seconds(10);
constexpr Duration kMoveRetry = std::chrono::milliseconds(50);

Notice gateway_shutdown() {
    return {.sqlstate = std::string(errcode::kAdminShutdown),
            .message = "terminating connection because the gateway is shutting down"};
}

}  // namespace

Session::Step Session::follow_order() {
    const bool replicates = applicant_.startup.replication != Replication::none;
    if (view().closing) {
        const Instant drained = ordered_at_ + view().wish.drain;
        if (relay_.idle() || replicates || boottime_now() >= drained) co_return gateway_shutdown();
        waker_->set_deadline(drained);
        co_return std::nullopt;
    }
    if (!attempts_.given_up && (replicates || relay_.lost_track()))
        give_up({replicates ? SessionLoss::replication : SessionLoss::unreadable_state});
    if (attempts_.given_up || !relay_.idle()) co_return std::nullopt;
    const bool tried = attempts_.obstacle && attempts_.obstacle_round == relay_.rounds();
    if (const Instant until = grace_end(tried); boottime_now() < until) {
        relay_.let_pass();
        waker_->set_deadline(until);
        co_return std::nullopt;
    }
    relay_.hold(true);
    if (!tried) co_return co_await try_to_move();
    give_up(*attempts_.obstacle);
    co_return std::nullopt;
}

Instant Session::grace_end(bool is_blocked) {
    if (is_blocked || (relay_.has_inserted() && relay_.clues().reads_sequences))
        return attempts_.grace.when_needed(relay_.rounds(), boottime_now());
    // A new connection has no history of its own, and many applications open one for each request.
    if (relay_.has_inserted() &&
        surroundings_.board.reads_sequences(applicant_.startup.database, applicant_.startup.user))
        return attempts_.grace.in_case(boottime_now(), ordered_at_, view().wish.drain);
    return Instant::min();
}

Session::Step Session::try_to_move() {
    moving_ = true;
    std::expected<SessionState, Obstacle> state = co_await read_back();
    if (!state && !backend_is_usable_) co_return state.error();
    if (!state) {
        attempts_.obstacle = state.error();
        attempts_.obstacle_round = relay_.rounds();
    } else if (auto end = co_await move(std::move(*state))) {
        co_return end;
    }
    moving_ = false;
    update_order();
    waker_->post();
    co_return std::nullopt;
}

// The session stays where it is. If the server does stop, it ends there; the advisory locks that it holds are
// therefore never released early.
void Session::give_up(Obstacle obstacle) {
    attempts_.obstacle = std::move(obstacle);
    attempts_.given_up = true;
    if (order_ == Order::leave) present(&Presence::awaited, false);
    update_order();
}

Session::Movable<void> Session::ask(Batch& batch) {
    const Outcome<void> answered = co_await backend_->run(batch);
    std::string news;
    relay_.report(batch.parameters(), news);
    relay_.from_server(batch.notifications(), news);
    client_.send(news);
    if (answered) co_return std::expected<void, Obstacle>();
    backend_is_usable_ = false;
    co_return std::unexpected(Obstacle{SessionLoss::unreadable_state, answered.error().message});
}

Session::Movable<std::shared_ptr<SharedCode>> Session::stored_code() {
    const auto encoding = relay_.parameters().find("client_encoding");
    std::shared_ptr<SharedCode>& slot =
        surroundings_
            .stored_code[{backend_->server().member, applicant_.startup.database, applicant_.startup.user,
                          encoding == relay_.parameters().end() ? "" : encoding->second}];
    if (!slot) slot = std::make_shared<SharedCode>();
    const std::shared_ptr<SharedCode> shared = slot;
    // An older copy may lack a function that this session has called.
    const Instant needed = boottime_now();
    const auto is_current = [&] { return shared->code && shared->as_of >= needed; };
    while (!is_current() && shared->being_read) co_await shared->finished.wait(Instant::max());
    if (is_current()) co_return shared;

    shared->being_read = true;
    const Instant begun = boottime_now();
    StoredCode code;
    Batch bodies = StoredCode::bodies_query();
    std::expected<void, Obstacle> read = co_await ask(bodies);
    if (read) read = code.read_bodies(bodies);
    if (std::optional<Batch> callers = read ? code.callers_query() : std::nullopt) {
        read = co_await ask(*callers);
        if (read) read = code.read_callers(*callers);
    }
    // A failure may be this session's own, such as a short lock_timeout. The next one tries again.
    if (read) {
        shared->code = std::move(code);
        shared->as_of = begun;
    }
    shared->being_read = false;
    shared->finished.notify();
    PGHERD_CO_CHECK(read);
    co_return shared;
}

Session::Movable<SessionState> Session::read_back() {
    waker_->set_deadline(after(kReadBackTime));
    // Reading the stored code is slow, so a retry first checks with the old copy that the obstacle is gone.
    if (attempts_.code) PGHERD_CO_CHECK(co_await read_back(attempts_.code));
    PGHERD_CO_TRY(attempts_.code, co_await stored_code());
    co_return co_await read_back(attempts_.code);
}

Session::Movable<SessionState> Session::read_back(std::shared_ptr<SharedCode> shared) {
    if (auto obstacle = shared->code->obstacle_for(relay_.clues())) co_return std::unexpected(*obstacle);
    Batch query = state_query(shared->code->names_for(relay_.clues()));
    PGHERD_CO_CHECK(co_await ask(query));
    PGHERD_CO_TRY(SessionState state, read_state(query, relay_.unnamed()));
    Batch descriptions = description_query(state);
    PGHERD_CO_CHECK(co_await ask(descriptions));
    if (auto obstacle = read_descriptions(descriptions, state)) co_return std::unexpected(*obstacle);
    co_return state;
}

bool Session::has_backend() {
    return !relay_.ending() && !backend_->link().exhausted();
}

std::optional<Session::End> Session::check_parked() {
    if (has_backend()) pump_server();
    client_.flush();
    if (client_.peek().starts_with('X') || client_.closed()) return End();
    if (view().closing) return gateway_shutdown();
    // On a standby, its next write would fail in a way that no client takes for a reason to reconnect.
    if (port_ == Port::primary && view().routes.standby_cluster && !in_hot_standby(relay_.parameters()))
        return Notice{.sqlstate = std::string(errcode::kAdminShutdown),
                      .message = "terminating connection because this cluster no longer accepts writes"};
    // Anything but the server's shutdown would have ended the session in any case.
    if (const auto& ending = relay_.ending(); ending && ending->notice.sqlstate != errcode::kAdminShutdown)
        return ending->notice;
    return std::nullopt;
}

// Gives up a move that is not necessary. Returns false if the session cannot stay.
bool Session::settle_for_own_server(const Obstacle& failure) {
    attempts_.given_up = order_ == Order::rebalance && has_backend();
    if (attempts_.given_up) attempts_.obstacle = failure;
    return attempts_.given_up;
}

Session::Step Session::move(SessionState state) {
    const bool listens = !state.channels.empty();
    const Presence parked{.client = true,
                          .member = presence_.member,
                          .waiting = true,
                          .parked = port_ == Port::primary,
                          .listens = listens};
    Instant retry_at = boottime_now(), patience = Instant::max();
    // A new standby leader may need a moment to replay what the session has seen on the former one.
    const Instant replay_deadline = after(port_ == Port::primary ? view().wish.drain : Duration());
    std::string last_error;
    while (true) {
        present(parked);
        if (auto end = check_parked()) co_return end;
        const bool may_stay = has_backend() && (order_ == Order::stay || attempts_.given_up);
        if (may_stay &&
            present({.client = true, .member = parked.member, .awaited = true, .listens = listens}))
            co_return std::nullopt;
        if (!client_.peek().empty()) patience = std::min(patience, after(view().wish.hold));
        if (boottime_now() >= patience) {
            const Obstacle failure{SessionLoss::no_server, last_error};
            if (attempts_.given_up || !settle_for_own_server(failure)) co_return failure;
            continue;
        }
        if (const auto target = boottime_now() >= retry_at ? choose_target() : std::nullopt) {
            const Outcome<std::optional<End>> restored = co_await restore(*target, state);
            if (restored) co_return *restored;
            last_error = restored.error().message;
            retry_at = after(kMoveRetry);
            const Obstacle failure{SessionLoss::restore_failed, last_error};
            const bool transient = is_transient(restored.error());
            if (transient && boottime_now() < replay_deadline) continue;
            if (!settle_for_own_server(failure) && !transient) co_return failure;
            continue;
        }
        waker_->set_deadline(boottime_now() < retry_at ? retry_at : patience);
        client_.watch(Link::Interest::peek);
        if (has_backend() && !client_.congested()) backend_->link().watch(Link::Interest::receive);
        co_await waker_->wait();
    }
}

// An error leaves the session parked.
Pending<std::optional<Session::End>> Session::restore(Server server, SessionState& state) {
    PGHERD_CO_CHECK(co_await look_up(server));
    PGHERD_CO_TRY(Backend next, co_await connect(server));
    Batch batch = restoration(state);
    attempt_ = server;
    const Outcome<void> ran = co_await next.run(batch);
    attempt_.reset();
    PGHERD_CO_CHECK(ran);
    // A standby that is behind will catch up.
    const bool behind = lacks_position(batch);
    const auto obstacle = behind ? Obstacle{SessionLoss::restore_failed,
                                            "the new server lacks commits that the session may have seen"}
                                 : check_restoration(batch, state);
    if (!obstacle) co_return switch_to(std::move(next), batch, state);
    const bool transient = behind && in_hot_standby(next.parameters());
    next.terminate();
    co_return refuse(transient ? errcode::kCannotConnectNow : errcode::kObjectNotInPrerequisiteState,
                     obstacle->detail);
}

std::optional<Session::End> Session::switch_to(Backend next, const Batch& restored,
                                               const SessionState& state) {
    std::string news;
    for (std::string_view last; !(last = backend_->link().receive(surroundings_.input)).empty();)
        relay_.from_server(last, news);
    client_.send(std::exchange(news, {}));
    if (!relay_.can_interrupt()) return Obstacle{SessionLoss::server_lost};
    // Only an orderly end shows that the old server has delivered all notifications.
    if (!state.channels.empty() && !relay_.ending()) return Obstacle{SessionLoss::server_lost};
    if (!state.channels.empty() && view().open)
        return Obstacle{SessionLoss::restore_failed, "it may have missed notifications"};
    if (has_backend()) backend_->terminate();

    backend_ = std::move(next);
    Parameters parameters = restored.parameters();
    parameters.insert(backend_->parameters().begin(), backend_->parameters().end());
    relay_.attach(backend_->process());
    relay_.report(parameters, news);
    relay_.from_server(restored.notifications(), news);
    client_.send(news);
    for (const std::string& name : state.missing_statements) relay_.note_missing_statement(name);
    order_ = Order::stay;
    gated_ = port_ == Port::primary;
    surroundings_.board.count_move(port_, std::nullopt);
    present(&Presence::parked, false);
    return std::nullopt;
}

}  // namespace pgherd::gateway
