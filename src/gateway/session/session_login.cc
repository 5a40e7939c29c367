// A session's way from the first packet to ReadyForQuery. While there is no server for it, it waits.
#include <boost/asio/co_spawn.hpp>
#include <fmt/format.h>

#include "gateway/session/greeting.h"
#include "gateway/session/session.h"
#include "lib/base/characters.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kServerLoginTime = std::chrono::seconds(15);
constexpr Duration kLoginRetry = std::chrono::milliseconds(50);

// User names and the like come from clients that have not authenticated.
std::string printable(const std::string& text) {
    return visible(text.substr(0, 1000));
}

}  // namespace

bool is_transient(const Notice& error) {
    return error.sqlstate == errcode::kConnectionFailure || error.sqlstate == errcode::kCannotConnectNow ||
           error.sqlstate == errcode::kAdminShutdown;
}

Session::Step Session::begin() {
    Board& board = surroundings_.board;
    const int limit = view().wish.max_logins;
    const auto evict = [weak = weak_from_this(), waker = waker_] {
        waker->post([weak] {
            const auto self = weak.lock();
            if (!self || self->presence_.client) return;
            self->evicted_ = true;
            self->waker_->set_deadline(boottime_now());
        });
    };
    login_number_ = board.begin_login(evict, static_cast<std::size_t>(limit));
    applicant_.origin = {.address = client_.peer_address(), .local = client_.is_on_this_machine()};
    waker_->set_deadline(after(kLoginTime));
    client_.set_keepalives(view().policy.keepalives);
    auto wish = co_await greet(client_, view().client_tls, view().policy.tls);
    Outcome<void> outcome;
    if (!wish)
        outcome = std::unexpected(wish.error());
    else if (auto* startup = std::get_if<Startup>(&*wish))
        outcome = co_await log_in(std::move(*startup));
    else
        co_await pass_on(std::get<CancelRequest>(std::move(*wish)));
    board.end_login(login_number_);
    if (outcome) co_return backend_ ? std::nullopt : std::optional(End());
    // Probes connect and leave, and so does psql when it is asked for a password that it does not have yet.
    if (client_.closed() && outcome.error().sqlstate == errcode::kConnectionFailure) co_return End();
    if (evicted_)
        outcome =
            refuse(errcode::kTooManyConnections,
                   fmt::format("too many logins are in progress at the gateway; the limit is {}", limit),
                   "Raise gateway.max_logins.");
    board.count(&api::GatewayReport::refused_logins);
    surroundings_.log.info("login-refused",
                           fmt::format("refused a login from {}: {}", applicant_.origin.address,
                                       printable(outcome.error().message)));
    co_return outcome.error();
}

Pending<void> Session::log_in(Startup startup) {
    client_.send(startup.negotiation);
    applicant_.startup = std::move(startup);
    applicant_.origin.tls = client_.encrypted();
    const Instant deadline = after(view().wish.hold);
    PGHERD_CO_TRY(Account account, co_await find_account(deadline));
    // After any other error, libpq would not try its next host, which may be the import's source.
    if (account.being_imported)
        co_return refuse(errcode::kCannotConnectNow,
                         fmt::format("database \"{}\" has not been imported yet; connect to its source",
                                     applicant_.startup.database));
    waker_->set_deadline(after(evicted_ ? Duration() : kLoginTime));
    PGHERD_CO_TRY(credentials_,
                  co_await authenticate(client_, applicant_.startup.user, account, view().mock_seed));
    credentials_.password = account.password;
    const bool has_room = present(&Presence::client, true);
    surroundings_.board.end_login(login_number_);
    evicted_ = false;
    if (!has_room)
        co_return refuse(
            errcode::kTooManyConnections,
            fmt::format("too many clients at the gateway; the limit is {}", view().wish.max_clients),
            "Raise gateway.max_clients.");
    PGHERD_CO_CHECK(co_await find_backend(deadline));
    co_await welcome();
    surroundings_.board.count(&api::GatewayReport::logins);
    co_return Outcome<void>();
}

std::optional<Server> Session::choose_target() {
    const std::vector<Server> targets = view().routes.targets(port_);
    if (targets.empty()) return std::nullopt;
    if (port_ == Port::primary) return targets.front();
    if (targets != seated_among_) take_seat(targets);
    return *std::ranges::find(targets, seat_, &Server::member);
}

// The connections of a parallel pg_dump share a snapshot, so they need one server, whichever gateway they
// use.
void Session::take_seat(std::vector<Server> targets) {
    if (port_ == Port::primary) return;
    seated_among_ = targets;
    const std::pair<std::string, std::string> dumps("application_name", "pg_dump");
    if (targets.size() > 1 && std::ranges::count(applicant_.startup.options, dumps) > 0) targets.resize(1);
    seat_ = surroundings_.board.change_seat(seat_, targets);
}

// A reader's next attempt goes to another target, if there is one. A move that can wait keeps its goal.
void Session::avoid(const Server& server) {
    if (order_ == Order::rebalance) return;
    std::vector<Server> others = seated_among_;
    std::erase(others, server);
    if (!others.empty()) seat_ = surroundings_.board.change_seat(seat_, others);
}

// After an error it also waits a moment.
Pending<Server> Session::wait_for_target(Instant deadline, std::optional<Notice> last_error) {
    const Instant earliest = after(last_error ? kLoginRetry : Duration());
    while (true) {
        const Instant now = boottime_now();
        const bool admitted = now >= earliest && (view().open || port_ == Port::readers);
        if (view().closing) co_return refuse(errcode::kCannotConnectNow, "the gateway is shutting down");
        // In both cases, the client may have another host to try.
        if (view().routes.cut_off && choose_target() == view().routes.leader)
            co_return refuse(errcode::kCannotConnectNow, "this gateway cannot reach the primary");
        if (port_ == Port::primary && view().routes.replica_site && !view().routes.has_primary())
            co_return refuse(errcode::kCannotConnectNow, "the other site is the primary site");
        if (auto target = admitted ? choose_target() : std::nullopt) co_return *target;
        client_.peek();
        if (client_.closed() || evicted_)
            co_return refuse(errcode::kConnectionFailure, "the client has left");
        if (now >= deadline)
            co_return std::unexpected(Notice{
                .sqlstate = std::string(errcode::kCannotConnectNow),
                .message = fmt::format("no server became available within {}", to_text(view().wish.hold)),
                .detail = last_error ? last_error->message : "The cluster has no primary.",
                .hint = "Run \"pgherd ctl status\"."});
        present({.client = presence_.client, .waiting = true});
        waker_->set_deadline(now < earliest ? earliest : deadline);
        client_.watch(Link::Interest::peek);
        co_await waker_->wait();
    }
}

Pending<Account> Session::find_account(Instant deadline) {
    for (std::optional<Notice> error;;) {
        PGHERD_CO_TRY(checked_server_, co_await wait_for_target(deadline, error));
        Outcome<Account> account = co_await look_up(checked_server_);
        if (account || !is_transient(account.error())) co_return account;
        error = account.error();
        avoid(checked_server_);
    }
}

Pending<void> Session::find_backend(Instant deadline) {
    const bool still_fits = std::ranges::count(view().routes.targets(port_), checked_server_) > 0 &&
                            (view().open || port_ == Port::readers);
    Outcome<Backend> backend = refuse(errcode::kCannotConnectNow, "the server is shutting down");
    if (still_fits) backend = co_await connect(checked_server_);
    while (!backend && is_transient(backend.error())) {
        PGHERD_CO_TRY(const Server server, co_await wait_for_target(deadline, backend.error()));
        const Outcome<Account> admitted = co_await look_up(server);
        backend = admitted ? co_await connect(server) : std::unexpected(admitted.error());
    }
    PGHERD_CO_TRY(backend_, std::move(backend));
    co_return Outcome<void>();
}

Pending<Account> Session::look_up(Server server, Instant deadline) {
    const auto answer = std::make_shared<std::optional<Outcome<Account>>>();
    surroundings_.accounts.look_up(server, applicant_, [answer, waker = waker_](Outcome<Account> account) {
        waker->post([answer, account = std::move(account)]() mutable { *answer = std::move(account); });
    });
    attempt_ = std::move(server);
    waker_->set_deadline(std::min(deadline, after(evicted_ ? Duration() : kServerLoginTime)));
    while (!*answer && !waker_->expired()) co_await waker_->wait();
    attempt_.reset();
    Outcome<Account> account =
        answer->value_or(refuse(errcode::kConnectionFailure, "the server did not respond in time"));
    if (!account || !credentials_.password) co_return account;
    // The files of an application's gateway may have changed since the login.
    if (!account->password)
        co_return refuse(errcode::kInvalidAuthorizationSpecification,
                         "the gateway no longer admits this user");
    credentials_.password = account->password;
    co_return account;
}

Pending<Backend> Session::open_backend(Server server) {
    attempt_ = server;
    Outcome<Backend> backend =
        co_await Backend::open(waker_, std::move(server),
                               {applicant_.startup, credentials_, view().server_tls, client_.encrypted()});
    attempt_.reset();
    co_return backend;
}

// The view may be behind, and the former primary back as a standby.
bool Session::is_not_the_primary(const Backend& backend) const {
    return in_hot_standby(backend.parameters()) && port_ == Port::primary && !view().routes.standby_cluster;
}

// The session counts as one on that server from now on, unless it is about to stop.
bool Session::arrive_at(const Server& server) {
    return present({.client = true,
                    .member = server.member,
                    .awaited = true,
                    .parked = presence_.parked,
                    .urgent = presence_.urgent,
                    .listens = presence_.listens,
                    .prepared = view().routes.preparing});
}

// On success, the session counts as one on that server.
Pending<Backend> Session::connect(Server server) {
    const Presence before = presence_;
    if (!arrive_at(server)) co_return refuse(errcode::kCannotConnectNow, "the server is shutting down");
    waker_->set_deadline(after(kServerLoginTime));
    Outcome<Backend> backend = co_await open_backend(server);
    if (backend && is_not_the_primary(*backend)) {
        backend->terminate();
        backend = refuse(errcode::kCannotConnectNow, "the server is not the primary");
    }
    if (backend) co_return backend;
    present(before);
    avoid(server);
    if (backend.error().sqlstate == errcode::kInvalidAuthorizationSpecification &&
        !backend.error().hint.empty())
        surroundings_.board.note_refusal(fmt::format(R"(pg_hba.conf does not let it log in for user "{}")",
                                                     printable(applicant_.startup.user)));
    co_return backend;
}

asio::awaitable<void> Session::welcome() {
    std::string reply =
        Body().int32(std::to_underlying(AuthRequest::ok)).message('R') + backend_->take_notices();
    relay_.attach(backend_->process());
    relay_.report(backend_->parameters(), reply);
    if (applicant_.startup.replication == Replication::none) {
        // A failure shows as a closed link when the session is relayed.
        Batch level = Batch().query("SHOW client_min_messages");
        const bool asked = (co_await backend_->run(level)).has_value();
        relay_.clues().hides_warnings =
            !asked || level.steps().front().rows == std::vector<Batch::Row>{{"error"}};
    }
    key_ = Body()
               .int32(backend_->process())
               .bytes(random_bytes(applicant_.startup.secret_size))
               .packet()
               .substr(4);
    const auto cancel_here = [](std::weak_ptr<Session> weak) -> asio::awaitable<void> {
        if (const auto self = weak.lock()) co_await self->cancel();
    };
    surroundings_.board.add_key(key_, [cancel_here, weak = weak_from_this(), executor = waker_->executor()] {
        return asio::co_spawn(executor, cancel_here(weak), asio::use_awaitable);
    });
    client_.send(reply + Body().bytes(key_).message('K') + Body().byte('I').message('Z'));
}

// Behind a load balancer, a cancel request may reach another gateway than its session has.
asio::awaitable<void> Session::pass_on(CancelRequest request) {
    if (const Board::Canceler cancel = surroundings_.board.find_key(request.key)) co_return co_await cancel();
    if (request.forwarded && request.key.empty()) surroundings_.board.note_new_peer();
    if (std::exchange(request.forwarded, true)) co_return;
    const auto left = std::make_shared<std::size_t>(view().peers.size());
    for (const Endpoint& peer : view().peers)
        asio::co_spawn(waker_->executor(), send_cancel(peer, request),
                       [left, waker = waker_](std::exception_ptr) {
                           --*left;
                           waker->resume();
                       });
    while (*left > 0 && !waker_->expired()) co_await waker_->wait();
}

}  // namespace pgherd::gateway
