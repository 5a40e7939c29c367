#include "gateway/session/greeting.h"

#include <openssl/ssl.h>

#include "gateway/auth/client_login.h"

namespace pgherd::gateway {
namespace {

int select_alpn(SSL*, const unsigned char** selected, unsigned char* size, const unsigned char* offered,
                unsigned offered_size, void*) {
    Fields protocols({reinterpret_cast<const char*>(offered), offered_size});
    while (!protocols.rest().empty()) {
        const std::string_view name = protocols.bytes(static_cast<unsigned char>(protocols.byte()));
        if (name != "postgresql") continue;
        *selected = reinterpret_cast<const unsigned char*>(name.data());
        *size = static_cast<unsigned char>(name.size());
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

Pending<void> accept_direct_tls(Link& client, TlsContext tls, TlsPolicy policy) {
    if (!tls) co_return refuse(errcode::kProtocolViolation, "received a direct SSL request, but SSL is off");
    PGHERD_CO_CHECK(co_await client.accept_tls(*tls->native_handle(), std::move(policy)));
    if (client.negotiated_alpn()) co_return Outcome<void>();
    co_return refuse(errcode::kProtocolViolation,
                     "received direct SSL connection request without ALPN protocol negotiation extension");
}

Pending<FirstPacket> receive_first_packet(Link& client) {
    PGHERD_CO_TRY(const std::string length, co_await client.read_exactly(4));
    PGHERD_CO_TRY(const std::size_t size, first_packet_size(length));
    PGHERD_CO_TRY(const std::string body, co_await client.read_exactly(size));
    co_return read_first_packet(body);
}

}  // namespace

void offer_alpn(SSL_CTX& context) {
    SSL_CTX_set_alpn_select_cb(&context, select_alpn, nullptr);
}

Pending<std::variant<Startup, CancelRequest>> greet(Link& client, TlsContext tls, TlsPolicy policy) {
    PGHERD_CO_TRY(const bool direct, co_await client.begins_with_tls());
    if (direct) PGHERD_CO_CHECK(co_await accept_direct_tls(client, tls, policy));
    // One request for each kind of encryption may come first.
    for (int packets = 0; packets < 3; ++packets) {
        PGHERD_CO_TRY(FirstPacket packet, co_await receive_first_packet(client));
        if (auto* startup = std::get_if<Startup>(&packet)) co_return std::move(*startup);
        if (auto* cancel = std::get_if<CancelRequest>(&packet)) co_return std::move(*cancel);
        const bool accepted = std::holds_alternative<TlsRequest>(packet) && tls && !client.encrypted();
        client.send(accepted ? "S" : "N");
        if (accepted) PGHERD_CO_CHECK(co_await client.accept_tls(*tls->native_handle(), policy));
    }
    co_return refuse(errcode::kProtocolViolation, "too many requests for encryption");
}

Pending<Credentials> authenticate(Link& client, std::string user, Account account, std::string mock_seed) {
    ClientLogin login({.user = std::move(user),
                       .stored = std::move(account.stored_password),
                       .allows_md5 = account.allows_md5,
                       .binding = client.channel_binding(),
                       .random = random_bytes(18),
                       .mock_seed = std::move(mock_seed)});
    client.send(login.challenge());
    while (!login.credentials()) {
        PGHERD_CO_TRY(const Message response, co_await client.read_message(ClientLogin::kLongestResponse));
        if (response.type != 'p')
            co_return refuse(errcode::kProtocolViolation, "expected a password response");
        PGHERD_CO_TRY(const std::string reply, login.respond(response.body));
        client.send(reply);
    }
    co_return *login.credentials();
}

}  // namespace pgherd::gateway
