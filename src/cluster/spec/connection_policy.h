// The parameters with which PostgreSQL governs its clients' connections. The gateway and the pooler end such
// connections themselves, so they must apply them too.
#pragma once

#include <map>
#include <string>

#include "lib/base/time.h"

namespace pgherd {

struct TlsPolicy {
    // The x of TLS 1.x. Nothing older than TLS 1.2 is offered.
    int oldest_minor = 2;
    int newest_minor = 3;
    // In OpenSSL's syntax; empty = its default.
    std::string ciphers = {};
    std::string tls13_ciphers = {};
    std::string groups = {};
    bool operator==(const TlsPolicy&) const = default;
};

struct Keepalives {
    Duration idle = std::chrono::seconds(60);
    Duration interval = std::chrono::seconds(10);
    int count = 6;
    Duration user_timeout = {};  // zero = none

    // Takes the value if the parameter is one of the four. Zero and invalid values change nothing.
    void read(const std::string& name, const std::string& value);
    bool operator==(const Keepalives&) const = default;
};

struct ConnectionPolicy {
    TlsPolicy tls;
    Keepalives keepalives;
    bool operator==(const ConnectionPolicy&) const = default;
};

// `parameters` are PostgreSQL's, as text.
ConnectionPolicy connection_policy(const std::map<std::string, std::string>& parameters);

}  // namespace pgherd
