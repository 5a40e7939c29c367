#include "postgres/sql/wire.h"

#include <cerrno>

#include <libpq-fe.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

namespace pgherd::sql {

namespace {

SSL* tls_of(PGconn* connection) {
    return static_cast<SSL*>(PQsslStruct(connection, "OpenSSL"));
}

Result<std::size_t> moved_or_broken(std::size_t moved, bool would_wait) {
    if (moved > 0 || would_wait) return moved;
    return fail(ErrorCode::unavailable, "the connection to PostgreSQL was closed");
}

Result<std::size_t> after_plain_call(ssize_t moved) {
    return moved_or_broken(moved > 0 ? static_cast<std::size_t>(moved) : 0,
                           moved < 0 && (errno == EAGAIN || errno == EINTR));
}

Result<std::size_t> after_tls_call(const SSL* tls, int result, std::size_t moved) {
    const int why = SSL_get_error(tls, result);
    return moved_or_broken(moved, why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE);
}

}  // namespace

Result<Wire> Wire::of(std::unique_ptr<Connection> session) {
    if (PQgssEncInUse(session->connection_) != 0) return fail("the connection is GSSAPI-encrypted");
    return Wire(std::move(session));
}

std::string Wire::reported(const char* setting) const {
    const char* value = PQparameterStatus(session_->connection_, setting);
    return value ? value : "";
}

Result<std::size_t> Wire::read(std::span<char> buffer) {
    SSL* tls = tls_of(session_->connection_);
    if (!tls)
        return after_plain_call(::recv(socket().native_handle(), buffer.data(), buffer.size(), MSG_DONTWAIT));
    ERR_clear_error();
    std::size_t moved = 0;
    const int result = SSL_read_ex(tls, buffer.data(), buffer.size(), &moved);
    return after_tls_call(tls, result, moved);
}

Result<std::size_t> Wire::write_some(std::string_view bytes) {
    SSL* tls = tls_of(session_->connection_);
    if (!tls)
        return after_plain_call(
            ::send(socket().native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
    ERR_clear_error();
    std::size_t moved = 0;
    const int result = SSL_write_ex(tls, bytes.data(), bytes.size(), &moved);
    return after_tls_call(tls, result, moved);
}

Async<void> Wire::write(std::string_view bytes, Instant deadline) {
    while (!bytes.empty()) {
        PGHERD_CO_TRY(const std::size_t written, write_some(bytes));
        bytes.remove_prefix(written);
        if (written == 0 && !co_await wait_ready(socket(), StreamDescriptor::wait_write, deadline))
            co_return fail(ErrorCode::timeout, "timed out sending data to PostgreSQL");
    }
    co_return Status{};
}

}  // namespace pgherd::sql
