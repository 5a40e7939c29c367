// What a session does before a planned stop, while its client is still served: it is read back, and copied to
// a spare session on the likely successor. A session on a standby survives the promotion.
#include "gateway/session/session.h"
#include "lib/base/characters.h"

namespace pgherd::gateway {
namespace {

using namespace std::chrono_literals;

constexpr Duration kShortTransaction = 100ms;
// After a slow transaction the session is held this long, or its next one would spoil the quiet moment.
constexpr Duration kRest = 200ms;
// A session that has been used is read again when it has been idle this long.
constexpr Duration kSettled = 100ms;
constexpr Duration kSpareTime = 1s;

// The examples of a forecast must fit into one report.
std::string brief(const std::string& text, std::size_t most = 48) {
    std::string shown = visible(text);
    for (std::size_t kept = most; shown.size() > most; kept -= 4)
        shown = visible(text.substr(0, kept - 4)) + "...";
    return shown;
}

}  // namespace

// After `drain`, the server does not wait for a transaction. The session still moves if that ends in time.
void Session::time_transaction() {
    const Instant now = boottime_now();
    Presence presence = presence_;
    presence.slow = false;
    if (relay_.idle()) {
        if (presence_.slow) rest_until_ = now + kRest;
        if (std::exchange(idle_round_, relay_.rounds()) != relay_.rounds()) idle_since_ = now;
        busy_since_ = Instant::max();
    } else {
        if (turn_ && read_round_) presence.prepared = true;  // It has been read before.
        turn_.reset();
        busy_since_ = std::min(busy_since_, now);
        const Instant slow_at = busy_since_ + kShortTransaction;
        const Instant drained =
            (order_ == Order::leave ? std::min(busy_since_, ordered_at_) : busy_since_) + view().wish.drain;
        if (now >= slow_at) presence.prepared = true;
        presence.slow = port_ == Port::primary && presence.awaited && now >= slow_at && now < drained;
        if (now >= drained) foresee(Obstacle{api::SessionLoss::transaction});
        if (now >= drained && order_ == Order::leave) presence.awaited = false;
        for (const Instant next : {slow_at, drained})
            if (now < next) waker_->shorten_deadline(next);
    }
    present(presence);
}

// The session is idle.
Session::Step Session::prepare() {
    const Instant now = boottime_now();
    const bool is_read = read_round_ == relay_.rounds() || (is_blocked_ && presence_.prepared);
    Instant due = is_read ? Instant::max() : presence_.prepared ? idle_since_ + kSettled : now;
    if (now >= due) {
        if (!turn_) turn_.emplace(surroundings_.background, waker_);
        due = turn_->due();
        present(&Presence::prepared, false);
    }
    if (now >= due) {
        turn_->begin();
        relay_.hold(true);
        moving_ = true;
        std::expected<void, Obstacle> prepared = co_await read_back();
        if (!prepared && !backend_is_usable_) co_return prepared.error();
        if (prepared) prepared = co_await update_spare();
        foresee(prepared ? luggage_->unlogged_use : prepared.error());
        moving_ = false;
        turn_.reset();
        update_order();
        waker_->post();
    }
    if (read_round_ == relay_.rounds()) present(&Presence::prepared, true);
    if (now < due) waker_->shorten_deadline(due);
    if (now < rest_until_)
        waker_->shorten_deadline(rest_until_);
    else if (order_ == Order::prepare && !gated_)
        relay_.let_pass();
    co_return std::nullopt;
}

// After a failure, the session moves as if it had not been prepared. An error is one that it would meet
// again.
Session::Movable<void> Session::update_spare() {
    const std::optional<Server> successor = view().routes.successor;
    if (spare_ && spare_->backend.server() != successor) drop_spare();
    if (!successor || port_ != Port::primary || surroundings_.successor_is_unfit)
        co_return std::expected<void, Obstacle>();
    const Instant deadline = after(kSpareTime);
    Outcome<void> outcome;
    if (!spare_) {
        Outcome<Account> admitted = co_await look_up(*successor, deadline);
        waker_->set_deadline(deadline);
        Outcome<Backend> backend =
            admitted ? co_await open_backend(*successor) : std::unexpected(admitted.error());
        if (backend)
            spare_ = std::make_unique<Copy>(std::move(*backend));
        else
            outcome = std::unexpected(backend.error());
    }
    if (spare_) outcome = co_await rebuild(*spare_, Restoration::Goal::spare);
    if (outcome && spare_->restoration.obstacle()) co_return std::unexpected(*spare_->restoration.obstacle());
    if (outcome) co_return std::expected<void, Obstacle>();
    drop_spare();
    if (!is_transient(outcome.error()) && outcome.error().sqlstate != errcode::kTooManyConnections)
        co_return std::unexpected(Obstacle{api::SessionLoss::restore_failed, outcome.error().message});
    surroundings_.successor_is_unfit = true;
    co_return std::expected<void, Obstacle>();
}

// For a dry run.
void Session::foresee(const std::optional<Obstacle>& obstacle) {
    const bool is_blocked = obstacle && order_ == Order::prepare;
    if (!std::exchange(has_forecast_, is_blocked) && !is_blocked) return;
    if (!is_blocked) return surroundings_.board.foresee(key_, std::nullopt);
    surroundings_.board.foresee(key_, api::BlockedSession{.user = brief(applicant_.startup.user),
                                                          .database = brief(applicant_.startup.database),
                                                          .address = applicant_.origin.address,
                                                          .application = brief(application()),
                                                          .pid = backend_->process(),
                                                          .cause = std::string(to_string(obstacle->loss)),
                                                          .detail = brief(obstacle->detail, 160)});
}

void Session::drop_spare() {
    if (spare_) spare_->backend.terminate();
    spare_.reset();
}

}  // namespace pgherd::gateway
