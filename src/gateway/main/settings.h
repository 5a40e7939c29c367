// The gateway's file together with the passwords and certificates that it names.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/spec/gateway_config.h"
#include "gateway/auth/known_password.h"
#include "gateway/session/view.h"

namespace pgherd::gateway {

struct Settings {
    GatewayConfig config;  // with a name, a database, and the REST API's password
    std::string password;  // of `config.login`
    // Those of an application's gateway, whose `config.login` is one of them. Empty for any other.
    std::map<std::string, KnownPasswordPtr> users;
    TlsContext client_tls;
    ServerTls server_tls;
    std::vector<std::string> files;  // all that this was read from

    bool is_for_application() const { return !users.empty(); }
};

Result<Settings> load_settings(const std::string& path);

}  // namespace pgherd::gateway
