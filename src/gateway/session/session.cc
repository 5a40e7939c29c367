#include "gateway/session/session.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <fmt/format.h>

namespace pgherd::gateway {
namespace {

using api::SessionLoss;

constexpr Duration kLastWords = std::chrono::seconds(10);
// The server ignores a cancel request that comes before it has read the query.
constexpr Duration kCancelDelay = std::chrono::milliseconds(50);

}  // namespace

Session::Session(Surroundings& surroundings, const asio::any_io_executor& executor, Descriptor socket,
                 Port port)
    : surroundings_(surroundings),
      port_(port),
      waker_(std::make_shared<Waker>(executor)),
      client_(waker_, std::move(socket), "the client") {}

asio::awaitable<void> Session::run() {
    std::optional<End> end = co_await begin();
    if (!end) end = co_await serve();
    co_await finish(std::move(*end));
}

void Session::reconsider() {
    const auto wanted = [&](const Server& server) {
        const Routes& routes = view().routes;
        return (std::ranges::count(routes.targets(port_), server) > 0 || server == routes.successor) &&
               !(routes.cut_off && server == routes.leader);
    };
    client_.set_keepalives(view().policy.keepalives);
    if (backend_) update_order();
    if (attempt_ ? !wanted(*attempt_) : order_ == Order::abandon && moving_)
        waker_->set_deadline(boottime_now());
    waker_->post();
}

void Session::update_order() {
    const Routes& routes = view().routes;
    const std::string& member = backend_->server().member;
    Order order = routes.order_for(port_, member, in_hot_standby(relay_.parameters()));
    if (port_ == Port::readers) {
        if (routes.targets(port_) != seated_among_) take_seat(routes.targets(port_));
        if (order == Order::stay && !seat_.empty() && seat_ != member) order = Order::rebalance;
    }
    if (view().closing && order != Order::abandon) order = Order::leave;
    const bool listed = routes.members.contains(member);
    const bool lost =
        (port_ == Port::readers && !listed) || (routes.cut_off && routes.leader->member == member);
    // A former standby leader may have lost the lock together with its host.
    const bool deposed = port_ == Port::primary && order == Order::rebalance;
    backend_->expect(lost      ? Backend::Reach::lost
                     : deposed ? Backend::Reach::doubtful
                               : Backend::Reach::usual);
    if (view().open) gated_ = false;
    if (order != order_ && order != Order::abandon) {
        ordered_at_ = boottime_now();
        attempts_ = {};
        if (!moving_) turn_.reset();
    }
    if (order == Order::abandon && order_ != order)
        attempts_.obstacle = order_ == Order::rebalance && listed ? obstacle_to_move() : loss_of_server();
    order_ = order;
    if (!moving_ && order == Order::stay) forget_move();
    if (!moving_ && order != Order::leave && order != Order::abandon) {
        Presence presence = presence_;
        presence.awaited = true;
        presence.slow = presence.slow && order == Order::prepare;
        if (order != Order::prepare) presence.prepared = routes.preparing;
        present(presence);
    }
    relay_.hold(gated_ || (order != Order::stay && !(order < Order::leave && attempts_.given_up)));
}

void Session::forget_move() {
    foresee(std::nullopt);
    drop_spare();
    code_.reset();
    luggage_.reset();
    read_round_.reset();
    is_blocked_ = false;
    busy_since_ = Instant::max();
}

asio::awaitable<Session::End> Session::serve() {
    using Interest = Link::Interest;
    update_order();
    while (true) {
        if (order_ == Order::abandon) {
            pump_server();
            co_return relay_.ending() ? end_by(*relay_.ending()) : loss_of_server();
        }
        pump_client();
        pump_server();
        if (auto end = check_links()) co_return std::move(*end);
        if (relay_.has_listened() && !presence_.listens) present(&Presence::listens, true);
        if (relay_.clues().reads_sequences && !std::exchange(is_known_sequence_reader_, true))
            surroundings_.board.note_sequence_reader(applicant_.startup.database, applicant_.startup.user);
        waker_->set_deadline(Instant::max());
        if (order_ != Order::stay)
            if (auto end = co_await follow_order()) co_return std::move(*end);
        if (cancel_due_) deliver_cancel();
        Link& server = backend_->link();
        client_.watch(server.congested()      ? Interest::none
                      : relay_.holds_client() ? Interest::peek
                                              : Interest::receive);
        server.watch(client_.congested() ? Interest::none : Interest::receive);
        co_await waker_->wait();
    }
}

// Nothing is read from one side while the other has not taken the bytes before. So a slow reader slows only
// its own session, and the buffers stay small.
void Session::pump_client() {
    Link& server = backend_->link();
    server.flush();
    if (server.congested()) return;
    if (relay_.holds_client()) return static_cast<void>(client_.peek());
    std::string_view input = client_.receive(surroundings_.input);
    if (input.empty()) return;
    surroundings_.output.clear();
    relay_.from_client(input, surroundings_.output);
    client_.put_back(input);
    server.send(surroundings_.output);
}

void Session::pump_server() {
    client_.flush();
    if (client_.congested()) return;
    const std::string_view input = backend_->link().receive(surroundings_.input);
    if (input.empty()) return;
    surroundings_.output.clear();
    relay_.from_server(input, surroundings_.output);
    client_.send(surroundings_.output);
}

std::optional<Session::End> Session::check_links() {
    if (relay_.ending()) return end_by(*relay_.ending());
    const bool is_held = relay_.holds_client() && order_ != Order::prepare;
    if (client_.closed() && (relay_.idle() ? is_held || client_.exhausted() : !client_.takes_output()))
        return End();
    // A client may close only its own direction, and still wait for the answers.
    Link& server = backend_->link();
    if (client_.exhausted() && !server.congested()) server.end_output();
    if (!server.exhausted()) return std::nullopt;
    return relay_.has_terminated() || client_.closed() ? End() : loss_of_server();
}

Session::End Session::end_by(const Relay::Ending& ending) {
    using Cause = Relay::Ending::Cause;
    if (ending.cause == Cause::missing_state)
        return Obstacle{SessionLoss::missing_state, ending.notice.message};
    if (ending.cause == Cause::canceled_commit)
        surroundings_.board.count(&api::GatewayReport::canceled_commits);
    const bool by_stop = order_ == Order::leave || order_ == Order::abandon;
    if (ending.cause == Cause::server && ending.notice.sqlstate == errcode::kAdminShutdown && by_stop)
        return loss_of_server();
    return ending.notice;
}

Obstacle Session::loss_of_server() const {
    if (order_ == Order::abandon && attempts_.obstacle) return *attempts_.obstacle;
    return order_ == Order::leave ? obstacle_to_move() : Obstacle{SessionLoss::server_lost};
}

Obstacle Session::obstacle_to_move() const {
    return attempts_.obstacle.value_or(Obstacle{SessionLoss::transaction});
}

asio::awaitable<void> Session::cancel() {
    if (!backend_) co_return;
    if (moving_ || relay_.idle()) {
        if (!client_.peek().empty()) cancel_due_ = Instant::max(), cancel_round_ = relay_.rounds();
        waker_->post();
        co_return;
    }
    relay_.note_cancel();
    co_await send_cancel(backend_->server().address, {backend_->key()});
}

// `cancel_due_` is the far future until the request that it is for has been let through.
void Session::deliver_cancel() {
    if (relay_.rounds() != cancel_round_) {
        cancel_due_.reset();
    } else if (*cancel_due_ == Instant::max()) {
        if (!relay_.idle()) cancel_due_ = after(kCancelDelay);
    } else if (boottime_now() >= *cancel_due_) {
        cancel_due_.reset();
        relay_.note_cancel();
        asio::co_spawn(waker_->executor(), send_cancel(backend_->server().address, {backend_->key()}),
                       asio::detached);
    }
    if (cancel_due_) waker_->shorten_deadline(*cancel_due_);
}

asio::awaitable<void> Session::finish(End end) {
    surroundings_.board.remove_key(key_);
    take_seat({});
    turn_.reset();
    forget_move();
    if (const auto* obstacle = std::get_if<Obstacle>(&end)) {
        surroundings_.board.count_move(port_, obstacle->loss);
        Notice notice = notice_of(*obstacle);
        if (obstacle->loss != SessionLoss::server_lost)
            surroundings_.log.info("session-ended", fmt::format("ended the session of {}. {}",
                                                                describe_client(), notice.detail));
        end = std::move(notice);
    }
    const auto* notice = std::get_if<Notice>(&end);
    if (notice && relay_.can_interrupt()) client_.send(fatal_error(*notice));
    std::optional<Backend> backend = std::exchange(backend_, std::nullopt);
    attempt_.reset();
    order_ = Order::stay;
    waker_->set_deadline(after(presence_.client ? kLastWords : Duration()));
    if (backend && relay_.idle()) backend->terminate();
    if (backend && !notice) co_await backend->link().drain();
    backend.reset();
    present({.client = presence_.client});
    co_await client_.drain();
    client_.peek();  // closing a socket with unread data would reset the connection
    present({});
}

std::string Session::application() const {
    const auto name = relay_.parameters().find("application_name");
    return name == relay_.parameters().end() ? "" : name->second;
}

std::string Session::describe_client() const {
    return fmt::format(R"(user "{}" in database "{}" from {}, application "{}", process {})",
                       applicant_.startup.user, applicant_.startup.database, applicant_.origin.address,
                       application(), backend_ ? backend_->process() : 0);
}

bool Session::present(const Presence& presence) {
    if (presence != presence_ && !surroundings_.board.change(presence_, presence)) return false;
    presence_ = presence;
    return true;
}

bool Session::present(bool Presence::* flag, bool value) {
    Presence presence = presence_;
    presence.*flag = value;
    return present(presence);
}

}  // namespace pgherd::gateway
