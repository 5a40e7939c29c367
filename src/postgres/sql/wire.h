// A session that libpq has opened, as a stream of the protocol's bytes. libpq has seen to TLS and the login.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "postgres/sql/connection.h"

namespace pgherd::sql {

class Wire {
  public:
    // The session must be idle. It fails for one that GSSAPI encrypts.
    static Result<Wire> of(std::unique_ptr<Connection> session);

    // What the server has reported of this setting; empty if nothing.
    std::string reported(const char* setting) const;
    // Takes what has arrived, and does not wait. Only after it has given 0 does socket() tell of more.
    Result<std::size_t> read(std::span<char> buffer);
    Async<void> write(std::string_view bytes, Instant deadline);
    StreamDescriptor& socket() { return *session_->socket_; }

  private:
    explicit Wire(std::unique_ptr<Connection> session) : session_(std::move(session)) {}
    Result<std::size_t> write_some(std::string_view bytes);

    std::unique_ptr<Connection> session_;
};

}  // namespace pgherd::sql
