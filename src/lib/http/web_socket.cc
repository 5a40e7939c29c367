#include "lib/http/web_socket.h"

#include <algorithm>
#include <array>
#include <optional>

#include <boost/asio/steady_timer.hpp>
#include <openssl/sha.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "lib/eventloop/async.h"
#include "lib/http/exchange.h"
#include "lib/http/server_web_socket.h"

namespace pgherd {

namespace {

constexpr Duration kGoodbye = std::chrono::seconds(1);
constexpr std::size_t kReadAhead = 16 * 1024;
constexpr unsigned kLongestOfControl = 125;  // bytes; a longer size has a field of its own

// Why a websocket ends, as the peer is told.
constexpr std::string_view kNormal("\x03\xe8", 2);         // 1000
constexpr std::string_view kWrongProtocol("\x03\xea", 2);  // 1002
constexpr std::string_view kTooBig("\x03\xf1", 2);         // 1009

enum class Kind : std::uint8_t { more = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

struct Frame {
    Kind kind = Kind::more;
    bool last = true;  // of its message
    std::string_view data;
};

using Mask = std::array<char, 4>;

void apply(const Mask& mask, char* data, std::size_t size) {
    for (std::size_t i = 0; i < size; ++i) data[i] = static_cast<char>(data[i] ^ mask[i % mask.size()]);
}

std::string frame_head(Kind kind, std::size_t size, bool masked) {
    const std::size_t bytes = size <= kLongestOfControl ? 0 : size <= 0xffff ? 2 : 8;
    const std::size_t first = bytes == 0 ? size : bytes == 2 ? 126 : 127;
    std::string head{static_cast<char>(0x80 | static_cast<unsigned>(kind)),
                     static_cast<char>((masked ? 0x80 : 0) | first)};
    for (std::size_t i = bytes; i > 0; --i) head += static_cast<char>(size >> (8 * (i - 1)) & 0xff);
    return head;
}

// Proves that the server has understood the request (RFC 6455, section 4.2.2).
std::string accept_value(const std::string& key) {
    const std::string text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    unsigned char digest[SHA_DIGEST_LENGTH];
    ::SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
    return base64_encode({reinterpret_cast<const char*>(digest), sizeof digest});
}

bool lists(const HttpRequest& request, const std::string& header, std::string_view word) {
    const auto found = request.headers.find(header);
    if (found == request.headers.end()) return false;
    return std::ranges::any_of(split(found->second, ','),
                               [&](const std::string& one) { return iequals(trim(one), word); });
}

// What an operation under way keeps alive, even when the websocket is destroyed.
struct Parts {
    std::shared_ptr<void> owner;
    Transport& transport;
    Random* random;  // of a client, which masks what it sends; a server does not
    std::size_t max_message;
    std::string input;     // what was read and belongs to no former frame, apart from …
    std::size_t used = 0;  // … so many bytes of the latest one
    std::string message;
    bool reading = false;
    bool writing = false;
    bool ended = false;  // the peer has said goodbye
    bool said_goodbye = false;
    Notifier changed;  // one of the flags
};
using SharedParts = std::shared_ptr<Parts>;

// Holds one direction for the time of an operation.
class Busy {
  public:
    Busy(bool& flag, Notifier& changed) : flag_(flag), changed_(changed) { flag_ = true; }
    ~Busy() {
        flag_ = false;
        changed_.notify();
    }
    Busy(const Busy&) = delete;
    Busy& operator=(const Busy&) = delete;

  private:
    bool& flag_;
    Notifier& changed_;
};

std::unexpected<Error> broken(error_code error) {
    return fail(ErrorCode::unavailable, "websocket failed: " + in_words(error));
}

// A pong, which is sent by the side that reads, waits for a message that is being written.
asio::awaitable<Status> send(SharedParts parts, Kind kind, std::string_view data) {
    while (parts->writing) co_await parts->changed.wait(Instant::max());
    const Busy busy(parts->writing, parts->changed);
    std::string head = frame_head(kind, data.size(), parts->random != nullptr);
    std::string masked;
    if (parts->random) {
        const std::uint64_t chance = parts->random->next();
        Mask mask;
        for (std::size_t i = 0; i < mask.size(); ++i) mask[i] = static_cast<char>(chance >> (8 * i) & 0xff);
        masked = data;
        apply(mask, masked.data(), masked.size());
        head.append(mask.data(), mask.size());
        data = masked;
    }
    const Transferred sent = co_await parts->transport.write(head, data);
    if (sent.error) co_return broken(sent.error);
    co_return Status{};
}

asio::awaitable<Status> say_goodbye(SharedParts parts, std::string_view why) {
    if (std::exchange(parts->said_goodbye, true)) co_return Status{};
    co_return co_await send(std::move(parts), Kind::close, why);
}

asio::awaitable<std::unexpected<Error>> refuse(SharedParts parts, std::string_view why, std::string text) {
    (void)co_await say_goodbye(std::move(parts), why);
    co_return fail(ErrorCode::invalid, "websocket failed: " + text);
}

// Reads until so many bytes are there.
asio::awaitable<Status> need(Parts& parts, std::size_t size) {
    while (parts.input.size() < size) {
        const std::size_t have = parts.input.size();
        parts.input.resize(std::max(size, have + kReadAhead));
        const Transferred got =
            co_await parts.transport.read_some(asio::buffer(&parts.input[have], parts.input.size() - have));
        parts.input.resize(have + got.bytes);
        if (got.error) co_return broken(got.error);
    }
    co_return Status{};
}

asio::awaitable<Result<Frame>> read_frame(SharedParts parts) {
    std::string& input = parts->input;
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(input[at]); };
    input.erase(0, std::exchange(parts->used, 0));
    PGHERD_CO_CHECK(co_await need(*parts, 2));
    Frame frame{.kind = Kind(byte(0) & 0x0f), .last = (byte(0) & 0x80) != 0, .data = {}};
    const bool masked = (byte(1) & 0x80) != 0;
    std::uint64_t size = byte(1) & 0x7f;
    std::size_t at = 2;
    const bool control = frame.kind >= Kind::close;
    if ((byte(0) & 0x70) != 0 || masked == (parts->random != nullptr) ||
        (control && (!frame.last || size > kLongestOfControl)))
        co_return co_await refuse(parts, kWrongProtocol, "a frame violates the protocol");
    if (size > kLongestOfControl) {
        const std::size_t end = at + (size == 126 ? 2 : 8);
        PGHERD_CO_CHECK(co_await need(*parts, end));
        for (size = 0; at < end; ++at) size = size << 8 | byte(at);
    }
    if (!control && size > parts->max_message - parts->message.size())
        co_return co_await refuse(parts, kTooBig, "a message is too big");
    const std::size_t begin = at + (masked ? std::tuple_size_v<Mask> : 0);
    parts->used = begin + size;
    PGHERD_CO_CHECK(co_await need(*parts, parts->used));
    if (masked) {
        Mask mask;
        std::copy_n(&input[at], mask.size(), mask.begin());
        apply(mask, input.data() + begin, size);
    }
    frame.data = std::string_view(input).substr(begin, size);
    co_return frame;
}

// A message is one frame that says its kind, and any number that go on with it. Others may come in between.
asio::awaitable<Result<WebSocket::Message>> read_message(SharedParts parts) {
    std::optional<Kind> kind;
    parts->message.clear();
    while (true) {
        PGHERD_CO_TRY(const Frame frame, co_await read_frame(parts));
        if (frame.kind == Kind::pong) continue;
        if (frame.kind == Kind::ping) {
            PGHERD_CO_CHECK(co_await send(parts, Kind::pong, frame.data));
            continue;
        }
        if (frame.kind == Kind::close) {
            parts->ended = true;
            (void)co_await say_goodbye(parts, frame.data.substr(0, kNormal.size()));
            co_return fail(ErrorCode::cancelled, "the peer closed the websocket");
        }
        if (frame.kind > Kind::binary || (frame.kind == Kind::more) != kind.has_value())
            co_return co_await refuse(parts, kWrongProtocol, "a frame is out of sequence");
        if (!kind) kind = frame.kind;
        parts->message += frame.data;
        if (!frame.last) continue;
        if (*kind == Kind::text && !is_utf8(parts->message))
            co_return co_await refuse(parts, kWrongProtocol, "a text message is not valid UTF-8");
        co_return WebSocket::Message{*kind == Kind::text, parts->message};
    }
}

class FramedWebSocket final : public WebSocket {
  public:
    explicit FramedWebSocket(SharedParts parts) : parts_(std::move(parts)) {}
    ~FramedWebSocket() override { abort(); }

    asio::awaitable<Result<Message>> read() override { return read(parts_); }
    asio::awaitable<Status> write_text(std::string_view data) override {
        return send(parts_, Kind::text, data);
    }
    asio::awaitable<Status> write_binary(std::string_view data) override {
        return send(parts_, Kind::binary, data);
    }
    asio::awaitable<void> close() override { return close(parts_); }
    void abort() override { parts_->transport.close(); }

  private:
    static asio::awaitable<Result<Message>> read(SharedParts parts) {
        const Busy busy(parts->reading, parts->changed);
        co_return co_await read_message(parts);
    }
    static asio::awaitable<void> close(SharedParts parts) {
        asio::steady_timer limit(co_await asio::this_coro::executor, kGoodbye);
        limit.async_wait([parts](error_code error) {
            if (!error) parts->transport.close();
        });
        (void)co_await say_goodbye(parts, kNormal);
        // Whoever reads already gets the peer's answer.
        while (parts->reading) co_await parts->changed.wait(Instant::max());
        while (!parts->ended && co_await read_message(parts)) {
        }
        parts->transport.close();
    }

    SharedParts parts_;
};

std::unique_ptr<WebSocket> make_web_socket(Transport& transport, std::shared_ptr<void> owner, Random* random,
                                           const WebSocketOptions& options, std::string input) {
    return std::make_unique<FramedWebSocket>(std::make_shared<Parts>(Parts{.owner = std::move(owner),
                                                                           .transport = transport,
                                                                           .random = random,
                                                                           .max_message = options.max_message,
                                                                           .input = std::move(input)}));
}

}  // namespace

bool asks_for_web_socket(const HttpRequest& request) {
    return request.method == "GET" && lists(request, "connection", "upgrade") &&
           lists(request, "upgrade", "websocket") && lists(request, "sec-websocket-version", "13") &&
           request.headers.contains("sec-websocket-key");
}

asio::awaitable<Result<std::unique_ptr<WebSocket>>> accept_web_socket(Transport& transport,
                                                                      std::shared_ptr<void> owner,
                                                                      const HttpRequest& request,
                                                                      WebSocketOptions options) {
    const std::string head =
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Sec-WebSocket-Accept: " +
        accept_value(request.headers.at("sec-websocket-key")) + "\r\n\r\n";
    const Transferred sent = co_await transport.write(head, {});
    if (sent.error)
        co_return fail(ErrorCode::unavailable, "cannot upgrade to a websocket: " + in_words(sent.error));
    co_return make_web_socket(transport, std::move(owner), nullptr, options, {});
}

asio::awaitable<Result<WebSocketAnswer>> open_web_socket(EventLoop& loop, std::string unix_socket,
                                                         std::string url, HttpHeaders headers,
                                                         Instant deadline, WebSocketOptions options) {
    PGHERD_CO_TRY(const Url parsed, parse_url(url));
    if (parsed.tls) co_return fail(ErrorCode::invalid, "cannot open a websocket over https");
    std::string chance;
    while (chance.size() < 16) chance += static_cast<char>(loop.random().next() & 0xff);
    const std::string key = base64_encode(chance);
    headers.insert(headers.end(), {{"Connection", "Upgrade"},
                                   {"Upgrade", "websocket"},
                                   {"Sec-WebSocket-Version", "13"},
                                   {"Sec-WebSocket-Key", key}});
    HttpClientOptions reach;
    reach.unix_socket = std::move(unix_socket);
    reach.connect_timeout = left_until(deadline);
    reach.silence_timeout = std::chrono::minutes(2);  // sessions outlive a short failure of the network
    Exchange exchange(std::make_shared<ConnectionPool>(loop, std::move(reach)), "GET", parsed,
                      std::move(headers), {}, deadline);
    PGHERD_CO_TRY(HttpClientResponse answer, co_await exchange.run());
    if (answer.status != 101) co_return WebSocketAnswer{nullptr, std::move(answer)};
    if (answer.headers["sec-websocket-accept"] != accept_value(key))
        co_return fail(ErrorCode::unavailable, "the server does not support websockets");
    std::string unread = exchange.unread();
    const std::shared_ptr<Transport> transport = exchange.take_transport();
    co_return WebSocketAnswer{
        make_web_socket(*transport, transport, &loop.random(), options, std::move(unread)), {}};
}

}  // namespace pgherd
