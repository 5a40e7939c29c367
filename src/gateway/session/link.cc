#include "gateway/session/link.h"

#include <array>
#include <cerrno>
#include <climits>

#include <fmt/format.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "gateway/session/link_socket.h"
#include "lib/eventloop/resolve.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kPeekSize = std::size_t{16} * 1024;
constexpr int kBulkRecord = 4096;  // more records usually follow

void set_option(int socket, int level, int option, int value) {
    ::setsockopt(socket, level, option, &value, sizeof value);
}

asio::ip::address address_at(int socket, decltype(::getpeername) end) {
    asio::ip::tcp::endpoint endpoint;
    auto size = static_cast<socklen_t>(endpoint.capacity());
    if (end(socket, endpoint.data(), &size) != 0) return {};
    const asio::ip::address address = endpoint.address();
    if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address;
    return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
}

// Asio would go on reporting the socket as writable, so the Link registers it again.
Async<Descriptor> connect_socket(Waker& waker, asio::ip::tcp::endpoint endpoint) {
    const auto outcome = std::make_shared<std::optional<boost::system::error_code>>();
    asio::ip::tcp::socket socket(waker.executor());
    socket.async_connect(endpoint, [outcome, waker = waker.shared_from_this()](auto error) {
        *outcome = error;
        waker->resume();
    });
    while (!*outcome && !waker.expired()) co_await waker.wait();
    if (!*outcome) co_return fail("timeout expired");
    if (**outcome) co_return fail((*outcome)->message());
    co_return Descriptor(socket.release());
}

template <class Unit>
int count_of(Duration duration, int most) {
    return static_cast<int>(std::min<std::int64_t>(std::chrono::ceil<Unit>(duration).count(), most));
}

}  // namespace

Link::Link(std::shared_ptr<Waker> waker, Descriptor socket, std::string peer) : peer_(std::move(peer)) {
    set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
    StreamDescriptor descriptor(waker->executor());
    boost::system::error_code error;
    descriptor.assign(socket.get(), error);
    if (!error) descriptor.non_blocking(true, error);
    if (descriptor.is_open()) static_cast<void>(socket.release());
    closed_ = cannot_send_ = error.failed();
    socket_ = std::make_shared<Socket>(Socket{std::move(waker), std::move(descriptor)});
}

Link::~Link() {
    if (tls_ && !closed_ && !cannot_send_ && SSL_is_init_finished(tls_)) SSL_shutdown(tls_);
    SSL_free(tls_);
    ERR_clear_error();
    boost::system::error_code ignored;
    socket_->descriptor.close(ignored);
}

Pending<std::unique_ptr<Link>> Link::connect(std::shared_ptr<Waker> waker, Endpoint address) {
    const std::string peer = "the server at " + to_string(address);
    const auto endpoints = co_await resolve(address.host, address.port, after(std::chrono::seconds(3)));
    std::string why = endpoints ? "no address" : endpoints.error().message;
    for (const auto& endpoint : endpoints.value_or(std::vector<asio::ip::tcp::endpoint>())) {
        Result<Descriptor> socket = co_await connect_socket(*waker, endpoint);
        if (socket) co_return std::make_unique<Link>(std::move(waker), std::move(*socket), peer);
        why = socket.error().message;
    }
    co_return refuse(errcode::kConnectionFailure, fmt::format("could not connect to {}: {}", peer, why));
}

// --- without waiting

// After a short read, the next one is not tried: the wait reports at once if there is more.
std::size_t Link::read_socket(std::span<char> buffer) {
    std::size_t size = 0;
    while (socket_->input.ready && !closed_ && size < buffer.size()) {
        const std::span<char> room = buffer.subspan(size);
        if (tls_) {
            const int count = SSL_read(tls_, room.data(), static_cast<int>(room.size()));
            if (count <= 0) {
                closed_ = !tls_may_continue(count);
                break;
            }
            size += static_cast<std::size_t>(count);
            socket_->input.ready = count >= kBulkRecord || SSL_has_pending(tls_) == 1;
        } else {
            const ssize_t count = ::recv(socket_->descriptor.native_handle(), room.data(), room.size(), 0);
            closed_ = count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR);
            size += static_cast<std::size_t>(std::max<ssize_t>(count, 0));
            socket_->input.ready = size == buffer.size();
        }
    }
    return size;
}

std::size_t Link::write_socket(std::string_view bytes) {
    std::size_t size = 0;
    while (socket_->output.ready && !cannot_send_ && size < bytes.size()) {
        const std::string_view rest = bytes.substr(size, std::numeric_limits<int>::max());
        const ssize_t count =
            tls_ ? SSL_write(tls_, rest.data(), static_cast<int>(rest.size()))
                 : ::send(socket_->descriptor.native_handle(), rest.data(), rest.size(), MSG_NOSIGNAL);
        if (count > 0) {
            size += static_cast<std::size_t>(count);
            continue;
        }
        cannot_send_ = tls_ ? !tls_may_continue(static_cast<int>(count)) : errno != EAGAIN && errno != EINTR;
        socket_->output.ready = false;
    }
    return cannot_send_ ? bytes.size() : size;
}

std::string_view Link::receive(std::span<char> buffer) {
    if (unread_.empty()) return {buffer.data(), read_socket(buffer)};
    const std::size_t size = unread_.copy(buffer.data(), buffer.size());
    if (unread_.erase(0, size).empty()) unread_.shrink_to_fit();
    return {buffer.data(), size};
}

std::string_view Link::peek() {
    std::array<char, kPeekSize> buffer;
    if (unread_.size() < kPeekSize) unread_.append(buffer.data(), read_socket(buffer));
    return unread_;
}

void Link::send(std::string_view bytes) {
    unsent_ += congested() ? bytes : bytes.substr(write_socket(bytes));
}

void Link::flush() {
    if (congested() && unsent_.erase(0, write_socket(unsent_)).empty()) unsent_.shrink_to_fit();
}

void Link::end_output() {
    if (std::exchange(cannot_send_, true)) return;
    if (tls_) SSL_shutdown(tls_);
    ERR_clear_error();
    ::shutdown(socket_->descriptor.native_handle(), SHUT_WR);
}

void Link::watch(Interest interest) {
    const bool wants_input = !closed_ && (interest == Interest::receive ||
                                          (interest == Interest::peek && unread_.size() < kPeekSize));
    if (interest == Interest::receive && !unread_.empty()) socket_->waker->post();
    await(wants_input, congested());
}

void Link::await(bool input, bool output) {
    const auto arm = [this](Socket::Direction Socket::* direction, StreamDescriptor::wait_type what) {
        Socket::Direction& state = (*socket_).*direction;
        if (state.ready) return socket_->waker->post();
        if (std::exchange(state.awaited, true)) return;
        socket_->descriptor.async_wait(what, [socket = socket_, direction](boost::system::error_code) {
            (*socket).*direction = {};
            socket->waker->resume();
        });
    };
    if (input) arm(&Socket::input, StreamDescriptor::wait_read);
    if (output) arm(&Socket::output, StreamDescriptor::wait_write);
}

// --- with waiting

std::unexpected<Notice> Link::failure(std::string_view what) const {
    return refuse(errcode::kConnectionFailure, fmt::format("{} {}", peer_, what));
}

Pending<void> Link::wait_for_input() {
    if (closed_) co_return failure("closed the connection unexpectedly");
    if (socket_->waker->expired()) co_return failure("did not respond in time");
    await(true, congested());
    co_await socket_->waker->wait();
    flush();
    co_return Outcome<void>();
}

Pending<std::string> Link::read_exactly(std::size_t size) {
    std::string bytes(size, '\0');
    for (std::size_t filled = 0; filled < size;) {
        const std::size_t count = receive(std::span(bytes).subspan(filled)).size();
        filled += count;
        if (count == 0) PGHERD_CO_CHECK(co_await wait_for_input());
    }
    co_return bytes;
}

Pending<Message> Link::read_message(std::size_t longest) {
    if (unread_.size() < kHeaderSize) peek();
    PGHERD_CO_TRY(const std::string header, co_await read_exactly(kHeaderSize));
    Fields fields(header);
    const char type = fields.byte();
    const std::size_t length = fields.int32();
    if (length < 4 || length - 4 > longest)
        co_return refuse(
            errcode::kProtocolViolation,
            fmt::format("invalid message length from {}: the limit is {} bytes", peer_, longest));
    PGHERD_CO_TRY(std::string body, co_await read_exactly(length - 4));
    co_return Message{type, std::move(body)};
}

asio::awaitable<void> Link::drain() {
    for (flush(); congested() && !socket_->waker->expired(); flush()) {
        await(false, true);
        co_await socket_->waker->wait();
    }
}

Pending<bool> Link::begins_with_tls() {
    constexpr char kHandshakeRecord = 0x16;
    for (char first = 0;;) {
        const ssize_t count = ::recv(socket_->descriptor.native_handle(), &first, 1, MSG_PEEK);
        if (count == 1) co_return first == kHandshakeRecord;
        closed_ = count == 0 || (errno != EAGAIN && errno != EINTR);
        socket_->input.ready = false;
        PGHERD_CO_CHECK(co_await wait_for_input());
    }
}

// --- the socket

std::string Link::peer_address() const {
    return address_at(socket_->descriptor.native_handle(), ::getpeername).to_string();
}

bool Link::is_on_this_machine() const {
    const int socket = socket_->descriptor.native_handle();
    return address_at(socket, ::getpeername) == address_at(socket, ::getsockname);
}

void Link::set_keepalives(const Keepalives& keepalives) {
    using std::chrono::milliseconds, std::chrono::seconds;
    if (std::exchange(keepalives_, keepalives) == keepalives) return;
    const int socket = socket_->descriptor.native_handle();
    set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, count_of<seconds>(keepalives.idle, SHRT_MAX));
    set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, count_of<seconds>(keepalives.interval, SHRT_MAX));
    set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, keepalives.count);
    set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT,
               count_of<milliseconds>(keepalives.user_timeout, INT_MAX));
}

}  // namespace pgherd::gateway
