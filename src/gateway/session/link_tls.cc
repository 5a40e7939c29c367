// The TLS handshake of a Link, and what follows from it.
#include <array>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include "gateway/session/link_socket.h"
#include "lib/base/assert.h"

namespace pgherd::gateway {
namespace {

bool apply(const TlsPolicy& policy, SSL* tls) {
    SSL_set_options(tls, SSL_OP_CIPHER_SERVER_PREFERENCE);
    return SSL_set_min_proto_version(tls, TLS1_VERSION + policy.oldest_minor) == 1 &&
           SSL_set_max_proto_version(tls, TLS1_VERSION + policy.newest_minor) == 1 &&
           (policy.ciphers.empty() || SSL_set_cipher_list(tls, policy.ciphers.c_str()) == 1) &&
           (policy.tls13_ciphers.empty() || SSL_set_ciphersuites(tls, policy.tls13_ciphers.c_str()) == 1) &&
           (policy.groups.empty() || SSL_set1_groups_list(tls, policy.groups.c_str()) == 1);
}

}  // namespace

bool Link::tls_may_continue(int result) {
    const int error = SSL_get_error(tls_, result);
    if (error == SSL_ERROR_WANT_READ) socket_->input.ready = false;
    if (error == SSL_ERROR_WANT_WRITE) socket_->output.ready = false;
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return true;
    ERR_clear_error();  // the queue is the thread's, and would be blamed on the next link
    return false;
}

// Bytes that were read before the handshake would pass for encrypted ones (CVE-2021-23214).
Pending<void> Link::begin_tls(SSL_CTX& context) {
    co_await drain();
    if (!unread_.empty()) co_return failure("sent unencrypted data before the SSL handshake");
    tls_ = SSL_new(&context);
    if (!tls_ || SSL_set_fd(tls_, socket_->descriptor.native_handle()) != 1)
        co_return failure("cannot get an SSL connection: out of memory");
    SSL_set_mode(
        tls_, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_set_options(tls_, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    SSL_set_num_tickets(tls_, 0);
    SSL_set_read_ahead(tls_, 1);
    co_return Outcome<void>();
}

Pending<void> Link::connect_tls(SSL_CTX& context, std::string host) {
    PGHERD_CO_CHECK(co_await begin_tls(context));
    if (!host.empty() && SSL_set1_host(tls_, host.c_str()) != 1)
        co_return failure("has a name that cannot be verified");
    SSL_set_connect_state(tls_);
    co_return co_await handshake();
}

Pending<void> Link::accept_tls(SSL_CTX& context, TlsPolicy policy) {
    PGHERD_CO_CHECK(co_await begin_tls(context));
    if (!apply(policy, tls_)) {
        ERR_clear_error();
        closed_ = cannot_send_ = true;
        co_return refuse(errcode::kInvalidParameterValue,
                         "the gateway does not support the server's ssl_ciphers or ssl_groups");
    }
    SSL_set_accept_state(tls_);
    co_return co_await handshake();
}

Pending<void> Link::handshake() {
    for (int result = 0; (result = SSL_do_handshake(tls_)) != 1;) {
        const bool writes = SSL_want_write(tls_);
        const char* why = ERR_reason_error_string(ERR_peek_error());
        if (const long verdict = SSL_get_verify_result(tls_); verdict != X509_V_OK && why)
            why = X509_verify_cert_error_string(verdict);
        if (!tls_may_continue(result) || socket_->waker->expired()) {
            closed_ = cannot_send_ = true;
            co_return failure(
                fmt::format("did not complete the SSL handshake{}{}", why ? ": " : "", why ? why : ""));
        }
        await(!writes, writes);
        co_await socket_->waker->wait();
    }
    socket_->input.ready = true;  // OpenSSL may have read ahead
    co_return Outcome<void>();
}

bool Link::negotiated_alpn() const {
    const unsigned char* protocol = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(tls_, &protocol, &size);
    return size > 0;
}

std::string Link::channel_binding() const {
    if (!tls_) return {};
    X509* certificate = SSL_is_server(tls_) ? SSL_get_certificate(tls_) : SSL_get0_peer_certificate(tls_);
    int algorithm = NID_undef;
    if (certificate) X509_get_signature_info(certificate, &algorithm, nullptr, nullptr, nullptr);
    const bool weak = algorithm == NID_md5 || algorithm == NID_sha1;
    const EVP_MD* digest = weak ? EVP_sha256() : EVP_get_digestbynid(algorithm);
    std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
    unsigned size = 0;
    if (digest) X509_digest(certificate, digest, hash.data(), &size);
    ERR_clear_error();
    return {hash.begin(), hash.begin() + size};
}

std::string random_bytes(std::size_t count) {
    std::string bytes(count, '\0');
    const int made = RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count));
    PGHERD_ASSERT(made == 1);
    return bytes;
}

}  // namespace pgherd::gateway
