// The section `steward` of the agent's file: where a member's services listen, and where their files are.
// keys_steward.cc describes the fields.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "lib/base/result.h"

namespace pgherd {

// An empty path or a port of 0 means that this member does not have the file or the service.
struct StewardConfig {
    std::string directory;
    std::string supervisor_socket;
    std::string outer_supervisor_socket;
    std::string service_prefix;
    Endpoint gateway;
    Endpoint standby_gateway;
    Endpoint pooler;
    Endpoint standby_pooler;
    std::string pgbouncer;
    Endpoint metrics;
    Endpoint pooler_metrics;
    std::string tls_cert_file;
    std::string tls_key_file;
    std::string tls_ca_file;
    std::string ca_key_file;
    std::string backup_directory;
    Endpoint backup_server;
    TlsFiles backup_tls;
    int postgres = 0;
    std::string machines_report;
};

// `config.pgbouncer` keeps its value unless the file sets it. An error names the file and the key.
Status read_steward_config(const AgentConfig& agent, StewardConfig& config);

}  // namespace pgherd
