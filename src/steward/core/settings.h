// What a steward must know of its own member: the agent's configuration file, and its section `steward`.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "lib/base/tls_files.h"

namespace pgherd::steward {

struct Settings {
    AgentConfig agent;
    std::string directory;  // where the steward keeps files, such as pgbouncer.ini
    std::string
        supervisor_socket;       // of the supervisor that runs this member's services; empty = there is none
    std::string service_prefix;  // of the names that its services have there, for instance "member-1-"
    // Of a supervisor around that one, such as Juju's Pebble. If there is one, it runs PostgreSQL's exporter
    // and pgBackRest's server, so that people find them there.
    std::string outer_supervisor_socket;
    std::string backup_directory;  // for backups, as long as the configuration names no repository; may be
                                   // empty
    Endpoint pooler;          // where PgBouncer listens for what goes to the primary; port 0 = no pooler here
    Endpoint standby_pooler;  // … and for what goes to standbys
    std::string pgbouncer;    // the program
    Endpoint backup_server;   // where pgBackRest lends this member's files to backups; port 0 = not here
    Endpoint metrics;         // of PostgreSQL's exporter
    Endpoint pooler_metrics;  // of PgBouncer's
    std::string tls_cert_file;  // this member's certificate, for PostgreSQL and PgBouncer; empty = no TLS
    std::string tls_key_file;
    std::string tls_ca_file;  // authorities that clients and members trust
    std::string ca_key_file;  // the key of the cluster's certificate authority; empty = not here
    // By these pgBackRest's server and its clients know one another. They are the member's unless others are
    // named.
    TlsFiles backup_tls;
    int postgres = 0;  // the major version that the cluster's spec asks for; 0 = any

    const std::string& outermost_supervisor() const {
        return outer_supervisor_socket.empty() ? supervisor_socket : outer_supervisor_socket;
    }
    bool lends_files() const {
        return backup_server.port != 0 && !supervisor_socket.empty() && !backup_tls.cert_file.empty();
    }
};

// Where this machine reaches what listens at `listen`, which may be all addresses.
Endpoint from_this_machine(Endpoint listen);

// Errors name file, line and key.
Result<Settings> load_settings(const std::string& path);

}  // namespace pgherd::steward
