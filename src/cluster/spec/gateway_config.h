// The file that `pgherd gateway` reads: where it listens, how it reaches the cluster, and its credentials.
//
// A steward writes it for the gateway of its member, and the operator for the pods of its Deployment. The
// file holds no secret. Limits and timeouts are in the section `gateway` of the cluster spec.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/agent_config.h"
#include "lib/base/endpoint.h"
#include "lib/base/result.h"

namespace pgherd {

struct GatewayConfig {
    std::string name;         // unique among the gateways of a cluster; empty = the host name
    Endpoint listen;          // for the primary; the host "*" means all addresses
    Endpoint standby_listen;  // for readers; port 0 = none
    // The REST API of at least one member, such as "https://db1:8008". It tells the gateway of the others.
    std::vector<std::string> members;
    CtlConfig ctl;  // for the REST API; the password must be in a file

    // The poolers' login, with which it reads password hashes and pg_hba.conf.
    std::string login = "pgherd_pooler_1";
    std::string password_file;
    // An application's gateway logs in as `user` instead. It admits only that user and `other_users`, whose
    // passwords it has, and needs no other credentials.
    std::string user;
    std::map<std::string, std::string> other_users;  // their password files
    std::string database;                            // for the gateway's own session; empty = postgres

    // What clients are shown; empty = no TLS.
    std::string cert_file;
    std::string key_file;
    // For connections to PostgreSQL, as in libpq.
    std::string sslmode = "prefer";
    std::string sslrootcert;
};

// An error names `source`, the line and the key. It does not read the files that the text names.
Result<GatewayConfig> read_gateway_config(std::string_view yaml, const std::string& source);
std::string render_gateway_config(const GatewayConfig& config);

}  // namespace pgherd
