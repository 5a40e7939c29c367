// The client's side of a login, up to the point where it has proved its password.
#pragma once

#include <variant>

#include "gateway/auth/credentials.h"
#include "gateway/session/accounts.h"
#include "gateway/session/link.h"
#include "lib/http/tls.h"

namespace pgherd::gateway {

// Negotiates TLS if the client wants it and there is a `tls`, and reads what the client has come for.
Pending<std::variant<Startup, CancelRequest>> greet(Link& client, TlsContext tls, TlsPolicy policy);

Pending<Credentials> authenticate(Link& client, std::string user, Account account, std::string mock_seed);

// Makes a server's context select the ALPN protocol that direct TLS connections require.
void offer_alpn(SSL_CTX& context);

}  // namespace pgherd::gateway
