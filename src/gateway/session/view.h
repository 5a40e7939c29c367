// All that sessions know of the cluster and of the configuration. The main thread publishes a new one for
// each change, and nobody changes it afterwards.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/api/gateway_report.h"
#include "cluster/spec/access.h"
#include "cluster/spec/connection_policy.h"
#include "gateway/policy/routes.h"
#include "lib/http/tls.h"

namespace pgherd::gateway {

// How connections to PostgreSQL use TLS.
struct ServerTls {
    TlsContext context;  // null = not at all
    bool required = false;
    bool verifies_host = false;
    // No exception is made for a client without TLS, or for a member that says it has no certificate yet.
    bool always = false;
    bool operator==(const ServerTls&) const = default;
};

struct View {
    Routes routes;
    GatewayWish wish;
    Restrictions from;
    ConnectionPolicy policy;
    TlsContext client_tls;  // null = clients are offered none
    ServerTls server_tls;
    std::string mock_seed;  // see ClientLogin
    std::vector<Endpoint> peers;
    bool promoted = false;  // the primary is announced a moment before it leaves recovery
    // New and moved sessions may use the primary: those that LISTEN are back, in all gateways.
    bool open = false;
    Instant listeners_by;  // a listener that is restored later may have missed notifications
    bool closing = false;  // this process is about to exit

    bool operator==(const View&) const = default;
};
using ViewPtr = std::shared_ptr<const View>;

}  // namespace pgherd::gateway
