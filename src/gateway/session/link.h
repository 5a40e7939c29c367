// One TCP connection, to a client or to a server, with or without TLS.
//
// receive() and send() never wait, and an idle link holds no buffer. OpenSSL works directly on the socket,
// which spares the copies and the buffers of Asio's TLS stream. The coroutines wait on the session's Waker,
// and fail at its deadline.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <openssl/types.h>

#include "cluster/spec/connection_policy.h"
#include "gateway/protocol/message.h"
#include "gateway/session/waker.h"
#include "lib/base/descriptor.h"
#include "lib/base/endpoint.h"

namespace pgherd::gateway {

template <class T>
using Pending = asio::awaitable<Outcome<T>>;

class Link {
  public:
    // `peer` is how errors call the other end.
    Link(std::shared_ptr<Waker> waker, Descriptor socket, std::string peer);
    ~Link();
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;
    static Pending<std::unique_ptr<Link>> connect(std::shared_ptr<Waker> waker, Endpoint address);

    // What has arrived, in `buffer`. Empty if there is nothing now, or the link has closed().
    std::string_view receive(std::span<char> buffer);
    // The next receive() begins with these bytes.
    void put_back(std::string_view bytes) { unread_.insert(0, bytes); }
    // Takes a limited amount from the socket without consuming it, and so notices a closed link.
    std::string_view peek();
    // Keeps what the socket does not take. After a failure it discards everything, so that the peer's last
    // words can still be read.
    void send(std::string_view bytes);
    void flush();
    // The peer reads the end of the stream, and can still answer.
    void end_output();
    bool takes_output() const { return !cannot_send_; }
    bool congested() const { return !unsent_.empty(); }
    bool closed() const { return closed_; }
    bool exhausted() const { return closed_ && unread_.empty(); }

    enum class Interest : std::uint8_t { none, peek, receive };
    // Has the Waker resumed when flush() can go on, or when that function has something new.
    void watch(Interest interest);

    // Reads no further than asked.
    Pending<std::string> read_exactly(std::size_t size);
    Pending<Message> read_message(std::size_t longest);
    // Waits until everything is sent, or the deadline has passed.
    asio::awaitable<void> drain();

    // Whether the peer's first byte begins a TLS handshake.
    Pending<bool> begins_with_tls();
    // `host`: what the server's certificate must be valid for; empty = anything.
    Pending<void> connect_tls(SSL_CTX& context, std::string host);
    Pending<void> accept_tls(SSL_CTX& context, TlsPolicy policy);
    bool encrypted() const { return tls_ != nullptr; }
    bool negotiated_alpn() const;
    // For tls-server-end-point (RFC 5929): the hash of the TLS server's certificate. Empty if there is none.
    std::string channel_binding() const;

    std::string peer_address() const;
    bool is_on_this_machine() const;
    // How soon the link is closed if the peer's host is gone.
    void set_keepalives(const Keepalives& keepalives);

  private:
    struct Socket;

    std::size_t read_socket(std::span<char> buffer);
    std::size_t write_socket(std::string_view bytes);
    // Notes what OpenSSL waits for. False if it has failed.
    bool tls_may_continue(int result);
    Pending<void> begin_tls(SSL_CTX& context);
    Pending<void> handshake();
    void await(bool input, bool output);
    Pending<void> wait_for_input();
    std::unexpected<Notice> failure(std::string_view what) const;

    std::shared_ptr<Socket> socket_;  // its pending waits share it
    std::string peer_;
    SSL* tls_ = nullptr;
    std::string unread_;
    std::string unsent_;
    bool closed_ = false;
    bool cannot_send_ = false;
    std::optional<Keepalives> keepalives_;
};

// Fresh bytes from OpenSSL's generator.
std::string random_bytes(std::size_t count);

}  // namespace pgherd::gateway
