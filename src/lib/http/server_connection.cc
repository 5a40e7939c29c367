#include "lib/http/server_connection.h"

#include <algorithm>
#include <cstdint>
#include <exception>
#include <fstream>
#include <limits>
#include <optional>

#include <boost/asio/use_awaitable.hpp>
#include <fmt/format.h>
#include <sys/socket.h>

#include "lib/http/connection_exchange.h"

namespace pgherd {

namespace {

constexpr std::size_t kFirstRead = 4096;
constexpr std::size_t kLingerBytes = 64 * 1024 * 1024;
constexpr std::size_t kFewConnections = 64;  // may have a buffer each while they are idle

// Nothing for a unix socket. An IPv4 address within an IPv6 one is IPv4.
std::optional<asio::ip::address> address_of(const StreamSocket::endpoint_type& end) {
    if (end.data()->sa_family != AF_INET && end.data()->sa_family != AF_INET6) return std::nullopt;
    tcp::endpoint endpoint;
    endpoint.resize(end.size());
    std::copy_n(reinterpret_cast<const char*>(end.data()), end.size(),
                reinterpret_cast<char*>(endpoint.data()));
    const auto address = endpoint.address();
    if (address.is_v6() && address.to_v6().is_v4_mapped())
        return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
    return address;
}

// Rootless containers have one. Port forwarders such as Podman's connect from inside of the container to its
// own address, so that every remote client seems to be the container itself.
bool in_user_namespace() {
    std::ifstream map("/proc/self/uid_map");
    std::uint64_t inside = 1, outside = 1, count = 0;
    map >> inside >> outside >> count;
    return inside != 0 || outside != 0 || count != std::numeric_limits<std::uint32_t>::max();
}

// A machine that connects to an address of its own does so from that address. No other machine can: the
// answers to it would not leave this one.
bool is_same_machine(const asio::ip::address& peer, const asio::ip::address& own) {
    if (own.is_loopback()) return peer.is_loopback();
    static const bool forwarded = in_user_namespace();
    return peer == own && !forwarded;
}

std::optional<PeerProcess> ask_peer_process(StreamSocket& socket) {
    ucred credentials{};
    socklen_t size = sizeof credentials;
    if (::getsockopt(socket.native_handle(), SOL_SOCKET, SO_PEERCRED, &credentials, &size) != 0 ||
        credentials.uid ==
            static_cast<uid_t>(-1))  // TCP; the pid is 0 when the peer lives in another namespace
        return std::nullopt;
    return PeerProcess{credentials.pid, credentials.uid, credentials.gid};
}

}  // namespace

ServerConnection::ServerConnection(std::shared_ptr<ConnectionSetting> setting, StreamSocket socket)
    : setting_(std::move(setting)), transport_(std::move(socket)) {
    setting_->table.add(*this, boottime_now());
    error_code error;
    const auto peer = address_of(transport_.socket().remote_endpoint(error));
    const auto own = address_of(transport_.socket().local_endpoint(error));
    if (peer) peer_address_ = peer->to_string();
    if (!peer) peer_process_ = ask_peer_process(transport_.socket());
    from_this_machine_ = peer_process_ || (peer && own && is_same_machine(*peer, *own));
}

ServerConnection::~ServerConnection() {
    setting_->table.remove(*this);
    if (counted_as_tls_) --setting_->tls_connections;
}

void ServerConnection::abort() {
    transport_.close();
    if (const auto exchange = current_.lock()) exchange->notice_gone();
}

void ServerConnection::enter(ConnectionPhase phase) {
    setting_->table.enter(*this, phase, boottime_now());
}

asio::awaitable<void> ServerConnection::serve(std::shared_ptr<ServerConnection> self) {
    if (co_await self->open())
        while (co_await self->wait_for_request() && co_await self->serve_request())
            self->enter(self->transport_.tls() ? ConnectionPhase::idle_tls : ConnectionPhase::idle);
    if (!self->upgraded_) self->transport_.close();
}

// The handshake begins with the client's first byte; before that, TLS has cost nothing.
asio::awaitable<bool> ServerConnection::open() {
    if (!setting_->tls) co_return true;
    if (co_await transport_.wait_readable()) co_return false;
    if (setting_->plain_too && !transport_.greets_with_tls()) co_return true;
    if (setting_->tls_connections >= setting_->max_tls_connections &&
        !setting_->table.abort_oldest(
            {ConnectionPhase::idle_tls, ConnectionPhase::reading, ConnectionPhase::writing}))
        co_return false;
    enter(ConnectionPhase::reading);
    ++setting_->tls_connections;
    counted_as_tls_ = true;
    const Status done = co_await transport_.accept_tls(setting_->tls);
    enter(ConnectionPhase::idle_tls);
    co_return done.has_value();
}

asio::awaitable<bool> ServerConnection::wait_for_request() {
    if (input_.size() > 0) co_return true;  // pipelined
    // To read at once is quicker than to wait first.
    if (!setting_->tls && setting_->table.size() <= kFewConnections) co_return co_await fill(kFirstRead);
    input_.shrink_to_fit();
    if (transport_.tls()) co_return co_await fill(kFirstRead);
    co_return !co_await transport_.wait_readable();
}

asio::awaitable<bool> ServerConnection::fill(std::size_t size) {
    const Transferred got = co_await transport_.read_some(input_.prepare(size));
    input_.commit(got.bytes);
    co_return !got.error;
}

asio::awaitable<bool> ServerConnection::serve_request() {
    enter(ConnectionPhase::reading);
    const auto exchange = std::make_shared<ConnectionExchange>(shared_from_this());
    Ending ending{};
    if (const error_code error = co_await exchange->read_head()) {
        ending = co_await exchange->refuse(error);
    } else if (const Status understood = exchange->understand(); !understood) {
        ending = co_await exchange->refuse(400, understood.error().message);
    } else {
        if (ended()) co_return false;
        enter(ConnectionPhase::answering);
        current_ = exchange;
        try {
            co_await setting_->handler(exchange);
        } catch (const std::exception&) {
            // The client gets status 500 or a broken connection: one request must not end the program.
        }
        ending = co_await exchange->settle();
    }
    upgraded_ = ending == Ending::upgraded;
    if (ending == Ending::close_unread) co_await linger();
    co_return ending == Ending::keep && !ended();
}

// For a while, further bytes are read and dropped. To close a socket with unread bytes would reset the
// connection, and the peer would not see the answer.
asio::awaitable<void> ServerConnection::linger() {
    enter(ConnectionPhase::reading);
    error_code ignored;
    if (!transport_.tls()) transport_.socket().shutdown(StreamSocket::shutdown_send, ignored);
    for (std::size_t read = 0; read < kLingerBytes;) {
        input_.clear();
        if (!co_await fill(16 * kFirstRead)) break;
        read += input_.size();
    }
}

}  // namespace pgherd
