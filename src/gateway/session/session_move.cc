// How a session changes servers: at an idle point its state is read back, the client is held, and the same
// state is built on the next server. The old connection stays open as long as its server runs, so it still
// delivers notifications, and the session simply goes on there if the stop is called off.
#include "gateway/session/session.h"

namespace pgherd::gateway {
namespace {

using api::SessionLoss;

constexpr Duration kMoveRetry = std::chrono::milliseconds(50);
constexpr Duration kWhileFull = std::chrono::milliseconds(500);  // each refusal is a line in the server's log
constexpr Duration kFirstRetry = std::chrono::seconds(1);        // of a move that is not necessary
constexpr int kMostDoublings = 6;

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
    if (attempts_.given_up && boottime_now() >= attempts_.retry_at) {
        attempts_ = {.retries = attempts_.retries + 1};
        update_order();
    }
    if (attempts_.given_up) waker_->set_deadline(attempts_.retry_at);
    if (attempts_.given_up) co_return std::nullopt;
    time_transaction();
    if (!relay_.idle()) co_return std::nullopt;
    if (order_ == Order::prepare) co_return co_await prepare();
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
    const std::expected<void, Obstacle> state = co_await read_back();
    if (!state && !backend_is_usable_) co_return state.error();
    if (!state) {
        attempts_.obstacle = state.error();
        attempts_.obstacle_round = relay_.rounds();
    } else if (auto end = co_await move()) {
        co_return end;
    }
    moving_ = false;
    turn_.reset();
    update_order();
    waker_->post();
    co_return std::nullopt;
}

// The session stays where it is. If the server does stop, it ends there; the advisory locks that it holds are
// therefore never released early.
void Session::give_up(Obstacle obstacle) {
    foresee(obstacle);
    attempts_.obstacle = std::move(obstacle);
    attempts_.given_up = true;
    Presence presence = presence_;
    presence.awaited = order_ != Order::leave;
    presence.prepared = order_ == Order::prepare;
    presence.slow = false;
    present(presence);
    if (order_ == Order::rebalance)
        attempts_.retry_at = after(kFirstRetry * (1 << std::min(attempts_.retries, kMostDoublings)));
    update_order();
    waker_->post();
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
    if (order_ != Order::rebalance || !has_backend()) return false;
    give_up(failure);
    return true;
}

// Sessions that nobody is waiting for let the others go first, and then take turns.
bool Session::may_restore(bool is_urgent) {
    if (port_ == Port::readers || order_ == Order::rebalance) return true;
    if (is_urgent) return view().promoted;
    if (!view().open) return false;
    if (!turn_) turn_.emplace(surroundings_.background, waker_);
    if (turn_->due() > boottime_now()) return false;
    turn_->begin();
    return true;
}

Session::Step Session::move() {
    const bool listens = !luggage_->state.channels.empty();
    Presence parked{.client = true,
                    .member = presence_.member,
                    .waiting = true,
                    .parked = port_ == Port::primary,
                    .listens = listens};
    Instant retry_at = boottime_now(), patience = Instant::max();
    // A new standby leader may need a moment to replay what the session has seen on the former one.
    const Instant replay_deadline =
        after(port_ == Port::primary && attempts_.retries == 0 ? view().wish.drain : Duration());
    std::string last_error;
    while (true) {
        const bool is_urgent = listens || !client_.peek().empty();
        const bool has_target = !view().routes.targets(port_).empty();
        // The others wait only for requests that came during the pause.
        if (!has_target) parked.urgent = is_urgent;
        present(parked);
        if (auto end = check_parked()) co_return end;
        const bool may_stay =
            has_backend() && (order_ == Order::stay || order_ == Order::prepare || attempts_.given_up);
        if (may_stay &&
            present({.client = true, .member = parked.member, .awaited = true, .listens = listens}))
            co_return std::nullopt;
        if (!client_.peek().empty()) patience = std::min(patience, after(view().wish.hold));
        if (boottime_now() >= patience) {
            const Obstacle failure{SessionLoss::no_server, last_error};
            if (attempts_.given_up || !settle_for_own_server(failure)) co_return failure;
            continue;
        }
        if (!has_target) turn_.reset();
        if (has_target && boottime_now() >= retry_at && may_restore(is_urgent || !client_.peek().empty())) {
            if (turn_ && !turn_->has_begun()) turn_.reset();
            const auto restored = co_await restore(*choose_target());
            turn_.reset();
            if (restored) co_return *restored;
            const auto& [failure, kind] = restored.error();
            last_error = failure.detail;
            retry_at = after(kind == Setback::Kind::full ? kWhileFull : kMoveRetry);
            // The others do not wait for it. Readers make room when the former primary is back as a standby.
            if (kind == Setback::Kind::full && !listens) parked.parked = false;
            if (kind == Setback::Kind::transient && boottime_now() < replay_deadline) continue;
            if (!settle_for_own_server(failure) && kind == Setback::Kind::lasting) co_return failure;
            continue;
        }
        waker_->set_deadline(boottime_now() < retry_at ? retry_at : patience);
        if (turn_) waker_->shorten_deadline(turn_->due());
        client_.watch(Link::Interest::peek);
        if (has_backend() && !client_.congested()) backend_->link().watch(Link::Interest::receive);
        co_await waker_->wait();
    }
}

Pending<void> Session::rebuild(Copy& copy, Restoration::Goal goal) {
    copy.restoration.begin(luggage_->state, luggage_->query, goal);
    while (std::optional<Batch> batch = copy.restoration.next_query()) {
        attempt_ = copy.backend.server();
        const Outcome<void> ran = co_await copy.backend.run(*batch);
        attempt_.reset();
        PGHERD_CO_CHECK(ran);
        copy.restoration.take(*batch);
        copy.notifications += batch->notifications();
    }
    co_return Outcome<void>();
}

// A setback leaves the session parked.
asio::awaitable<std::expected<std::optional<Session::End>, Session::Setback>> Session::restore(
    Server server) {
    using enum Setback::Kind;
    const auto refused = [](const Notice& error) {
        const bool is_full = error.sqlstate == errcode::kTooManyConnections;
        return std::unexpected(Setback{{SessionLoss::restore_failed, error.message},
                                       is_full               ? full
                                       : is_transient(error) ? transient
                                                             : lasting});
    };
    if (const auto admitted = co_await look_up(server); !admitted) co_return refused(admitted.error());
    if (spare_ && (spare_->backend.server() != server || !arrive_at(server))) drop_spare();
    std::unique_ptr<Copy> copy = std::move(spare_);
    // An idle timeout or a conflict with recovery may have ended the spare session.
    if (copy && !co_await rebuild(*copy, Restoration::Goal::takeover)) copy.reset();
    if (copy && is_not_the_primary(copy->backend)) {
        spare_ = std::move(copy);
        co_return std::unexpected(
            Setback{{SessionLoss::restore_failed, "the server is not the primary"}, transient});
    }
    if (!copy) {
        Outcome<Backend> next = co_await connect(server);
        if (!next) co_return refused(next.error());
        copy = std::make_unique<Copy>(std::move(*next));
        if (const auto rebuilt = co_await rebuild(*copy, Restoration::Goal::takeover); !rebuilt)
            co_return refused(rebuilt.error());
    }
    const Restoration& restoration = copy->restoration;
    std::optional<Obstacle> obstacle = restoration.obstacle();
    if (!obstacle && restoration.has_lost_unlogged_tables()) obstacle = luggage_->unlogged_use;
    if (!obstacle) co_return switch_to(std::move(*copy));
    copy->backend.terminate();
    // A standby that is behind will catch up.
    const bool behind = restoration.lacks_position() && in_hot_standby(copy->backend.parameters());
    co_return std::unexpected(Setback{std::move(*obstacle), behind ? transient : lasting});
}

std::optional<Session::End> Session::switch_to(Copy copy) {
    const bool listens = !luggage_->state.channels.empty();
    std::string news;
    for (std::string_view last; !(last = backend_->link().receive(surroundings_.input)).empty();)
        relay_.from_server(last, news);
    client_.send(std::exchange(news, {}));
    if (!relay_.can_interrupt()) return Obstacle{SessionLoss::server_lost};
    // Only an orderly end shows that the old server has delivered all notifications.
    if (listens && !relay_.ending()) return Obstacle{SessionLoss::server_lost};
    if (listens && (view().open || boottime_now() > view().listeners_by))
        return Obstacle{SessionLoss::restore_failed, "it may have missed notifications"};
    if (has_backend()) backend_->terminate();

    backend_ = std::move(copy.backend);
    relay_.attach(backend_->process());
    relay_.report(backend_->parameters(), news);
    relay_.from_server(copy.notifications, news);
    client_.send(news);
    for (const std::string& name : copy.restoration.missing_statements()) relay_.note_missing_statement(name);
    if (copy.restoration.has_lost_unlogged_tables()) relay_.clues().forbidden = luggage_->unlogged_words;
    forget_move();
    order_ = Order::stay;
    gated_ = port_ == Port::primary;
    surroundings_.board.count_move(port_, std::nullopt);
    present(&Presence::parked, false);
    return std::nullopt;
}

}  // namespace pgherd::gateway
