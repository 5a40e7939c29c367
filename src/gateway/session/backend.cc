#include "gateway/session/backend.h"

#include <fmt/format.h>

#include "gateway/auth/server_login.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kLongestOwnAnswer = std::size_t{16} * 1024 * 1024;
constexpr Duration kCancelTime = std::chrono::seconds(3);

// The client's own address has been checked already, so the address in the server's message is confusing.
Notice explain_refusal(Notice error) {
    if (error.routine == "ClientAuthentication" &&
        error.sqlstate == errcode::kInvalidAuthorizationSpecification && error.hint.empty())
        error.hint = "This is the gateway's address. The user's \"from\" and pg_hba.conf must allow it too.";
    return error;
}

// As options of the login they outlast RESET ALL. They come last, and so replace the client's.
Startup with_keepalives(Startup startup) {
    const auto seconds = [](Duration time) { return std::to_string(time / std::chrono::seconds(1)); };
    startup.options.insert(startup.options.end(),
                           {{"tcp_keepalives_idle", seconds(kServerKeepalives.idle)},
                            {"tcp_keepalives_interval", seconds(kServerKeepalives.interval)},
                            {"tcp_keepalives_count", std::to_string(kServerKeepalives.count)}});
    return startup;
}

}  // namespace

Pending<Backend> Backend::open(std::shared_ptr<Waker> waker, Server server, Login login) {
    PGHERD_CO_TRY(auto link, co_await Link::connect(std::move(waker), server.address));
    Backend backend(std::move(server), std::move(link));
    backend.expect(Reach::usual);
    PGHERD_CO_CHECK(co_await backend.secure(login));
    PGHERD_CO_CHECK(co_await backend.log_in(login));
    co_return backend;
}

// Traffic that leaves the machine is encrypted even if the client's is not.
Pending<void> Backend::secure(const Login& login) {
    if (!login.tls.context || (!login.client_has_tls && is_local_ && !login.tls.always))
        co_return Outcome<void>();
    link_->send(packet_of(TlsRequest{}));
    PGHERD_CO_TRY(const std::string answer, co_await link_->read_exactly(1));
    if (answer == "S")
        co_return co_await link_->connect_tls(*login.tls.context->native_handle(),
                                              login.tls.verifies_host ? server_.address.host : "");
    if (answer == "N" && (!login.tls.required || (server_.may_lack_tls && !login.tls.always)))
        co_return Outcome<void>();
    co_return refuse(errcode::kConnectionFailure,
                     fmt::format("the server at {} does not offer SSL", to_string(server_.address)));
}

Pending<void> Backend::log_in(const Login& login) {
    ServerLogin exchange(login.credentials, link_->channel_binding(), random_bytes(18));
    link_->send(packet_of(is_local_ ? login.startup : with_keepalives(login.startup)));
    while (true) {
        PGHERD_CO_TRY(const Message message, co_await link_->read_message(kLongestOwnAnswer));
        Fields fields(message.body);
        if (message.type == 'E') co_return std::unexpected(explain_refusal(read_notice(message.body)));
        if (message.type == 'N') {
            notices_ += Body().bytes(message.body).message('N');
        } else if (message.type == 'R') {
            PGHERD_CO_TRY(const std::string response, exchange.respond(message.body));
            link_->send(response);
        } else if (!exchange.done()) {
            co_return refuse(errcode::kProtocolViolation, "the server skipped the authentication");
        } else if (message.type == 'S') {
            const std::string name(fields.text());
            parameters_[name] = fields.text();
        } else if (message.type == 'K') {
            key_ = message.body;
        } else if (message.type == 'Z') {
            co_return Outcome<void>();
        }
    }
}

Pending<void> Backend::run(Batch& batch) {
    link_->send(batch.request());
    while (!batch.complete()) {
        PGHERD_CO_TRY(const Message message, co_await link_->read_message(kLongestOwnAnswer));
        PGHERD_CO_CHECK(batch.take(message));
    }
    for (const auto& [name, value] : batch.parameters()) parameters_[name] = value;
    co_return Outcome<void>();
}

void Backend::expect(Reach reach) {
    using namespace std::chrono_literals;
    link_->set_keepalives(reach == Reach::usual ? (is_local_ ? Keepalives() : kServerKeepalives)
                                                : Keepalives{1s, 1s, 6, reach == Reach::lost ? 5s : 0s});
}

void Backend::terminate() {
    link_->send(Body().message('X'));
}

asio::awaitable<void> send_cancel(Endpoint recipient, CancelRequest request) {
    const auto waker = std::make_shared<Waker>(co_await asio::this_coro::executor);
    waker->set_deadline(after(kCancelTime));
    const auto link = co_await Link::connect(waker, std::move(recipient));
    if (!link) co_return;
    (*link)->send(packet_of(request));
    static_cast<void>(co_await (*link)->read_exactly(1));  // the recipient closes the connection
}

}  // namespace pgherd::gateway
