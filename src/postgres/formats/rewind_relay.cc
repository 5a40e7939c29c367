#include "postgres/formats/rewind_relay.h"

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <random>

#include <boost/asio/post.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace pgherd::postgres {

namespace {

constexpr Duration kRelayPatience = std::chrono::minutes(10);  // with a side that takes nothing
constexpr std::size_t kRelayPiece = 256 << 10;
constexpr std::size_t kLengthSize = 4;
constexpr std::string_view kFileListing = "WITH RECURSIVE files (path, filename, size, isdir) AS";

std::string protocol_message(char type, std::string_view body) {
    std::string message(1, type);
    for (int shift = 24; shift >= 0; shift -= 8)
        message += static_cast<char>((body.size() + kLengthSize) >> shift);
    return message.append(body);
}

// The size of the first message, or 0 if it is not complete. `head` is what stands before its length.
std::size_t whole_message(std::string_view bytes, std::size_t head) {
    if (bytes.size() < head + kLengthSize) return 0;
    std::size_t length = 0;
    for (const char byte : bytes.substr(head, kLengthSize))
        length = length << 8 | static_cast<unsigned char>(byte);
    return bytes.size() < head + length ? 0 : head + length;
}

// The names of WAL files are hexadecimal digits: eight for the timeline, and sixteen for the place.
std::string without(const UnwantedWal& unwanted, std::string_view listing) {
    return fmt::format(
        "SELECT * FROM ({}) listed (path) WHERE path !~ '^pg_wal/[0-9A-F]{{24}}$' OR (right(path, 16) <= "
        "right('{}', 16) COLLATE \"C\" AND right(path, 24) <> ALL ('{{{}}}'))",
        listing, unwanted.last, fmt::join(unwanted.common, ","));
}

Async<void> send_to(StreamDescriptor& client, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t sent = ::send(client.native_handle(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent > 0)
            bytes.remove_prefix(static_cast<std::size_t>(sent));
        else if (errno != EAGAIN ||
                 !co_await wait_ready(client, StreamDescriptor::wait_write, after(kRelayPatience)))
            co_return fail("cannot send data to pg_rewind");
    }
    co_return Status{};
}

}  // namespace

std::string filter_file_listing(std::string message, const UnwantedWal& unwanted) {
    const std::string_view body = std::string_view(message).substr(1 + kLengthSize);
    if (message.front() != 'Q' || !body.starts_with(kFileListing)) return message;
    const std::string_view query = body.substr(0, body.find_first_of(std::string_view(";\0", 2)));
    return protocol_message('Q', without(unwanted, query) + '\0');
}

Result<RewindRelay> RewindRelay::open(std::unique_ptr<sql::Connection> source, uid_t user) {
    PGHERD_TRY(sql::Wire wire, sql::Wire::of(std::move(source)));
    std::random_device dice;
    std::string name = fmt::format("pgherd-rewind-{:08x}{:08x}", dice(), dice());
    const std::string path = name + "/.s.PGSQL.5432";
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    path.copy(std::next(std::begin(address.sun_path)), sizeof address.sun_path - 1);
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + path.size());
    Descriptor listener(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const auto* const generic = static_cast<const sockaddr*>(static_cast<const void*>(&address));
    if (!listener || ::bind(listener.get(), generic, size) != 0 || ::listen(listener.get(), SOMAXCONN) != 0)
        return fail(fmt::format("cannot listen for pg_rewind: {}", std::strerror(errno)));
    return RewindRelay(std::move(wire), std::move(listener), std::move(name), user);
}

std::string RewindRelay::conninfo() const {
    return fmt::format("host=@{} port=5432 user=pgherd dbname=postgres", name_);
}

// The session is logged in already. Only the user who can read its password anyway may have it.
Async<Descriptor> RewindRelay::accept() {
    StreamDescriptor listener(co_await asio::this_coro::executor, listener_.release());
    while (co_await wait_ready(listener, StreamDescriptor::wait_read, after(kRelayPatience))) {
        Descriptor client(
            ::accept4(listener.native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
        if (!client) break;
        ucred peer{};
        socklen_t size = sizeof peer;
        if (::getsockopt(client.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == user_)
            co_return client;
        co_await asio::post(asio::use_awaitable);
    }
    co_return fail("pg_rewind did not connect");
}

std::string RewindRelay::greeting() const {
    std::string text = protocol_message('R', std::string(kLengthSize, '\0'));  // the login has succeeded
    for (const char* setting : {"server_version", "server_encoding", "client_encoding", "integer_datetimes",
                                "standard_conforming_strings"})
        text += protocol_message('S', fmt::format("{0}{2}{1}{2}", setting, source_.reported(setting), '\0'));
    return text + protocol_message('Z', "I");  // it is ready for a query
}

Async<void> RewindRelay::pass_on_requests(StreamDescriptor& client, const UnwantedWal& unwanted) {
    // The first message has no type.
    while (const std::size_t size = whole_message(requests_, greeted_ ? 1 : 0)) {
        std::string message = requests_.substr(0, size);
        requests_.erase(0, size);
        if (!std::exchange(greeted_, true)) {
            PGHERD_CO_CHECK(co_await send_to(client, greeting()));
            continue;
        }
        message = filter_file_listing(std::move(message), unwanted);
        PGHERD_CO_CHECK(co_await source_.write(message, after(kRelayPatience)));
    }
    co_return Status{};
}

Async<void> RewindRelay::pass_on(const UnwantedWal& unwanted) {
    PGHERD_CO_TRY(Descriptor accepted, co_await accept());
    StreamDescriptor client(co_await asio::this_coro::executor, accepted.release());
    std::string piece(kRelayPiece, '\0');
    while (true) {
        co_await asio::post(asio::use_awaitable);  // the agent has other work, too
        PGHERD_CO_TRY(const std::size_t answered, source_.read(piece));
        if (answered > 0) {
            PGHERD_CO_CHECK(co_await send_to(client, std::string_view(piece).substr(0, answered)));
            continue;
        }
        co_await wait_readable({&client, &source_.socket()}, Instant::max());
        const ssize_t asked = ::recv(client.native_handle(), piece.data(), piece.size(), 0);
        if (asked < 0 && errno == EAGAIN) continue;
        if (asked <= 0) co_return Status{};
        requests_.append(piece, 0, static_cast<std::size_t>(asked));
        PGHERD_CO_CHECK(co_await pass_on_requests(client, unwanted));
    }
}

asio::awaitable<void> RewindRelay::serve(RewindRelay relay, UnwantedWal unwanted) {
    static_cast<void>(co_await relay.pass_on(unwanted));
}

}  // namespace pgherd::postgres
