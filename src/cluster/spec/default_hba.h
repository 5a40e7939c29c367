// The pg_hba.conf of a member whose configuration lists no lines of its own.
//
// The agent writes it into the data directory. A container puts it into the agent's file when
// POSTGRES_HOST_AUTH_METHOD chooses another method for clients.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pgherd {

// The names of roles are given as they stand in the file, with quotes if they need any.
struct HbaSpec {
    std::string superuser;
    std::string replication_user;
    bool superuser_by_peer = true;    // on the socket; otherwise it needs its password
    std::vector<std::string> access;  // lines for single users (access.h); they precede those for everybody
    std::vector<std::string> rules = {};          // the cluster spec's (client_rules.h); they follow those
    std::string client_method = "scram-sha-256";  // of everybody else over TCP
};

std::vector<std::string> default_hba(const HbaSpec& spec);

// The line by which the agent's system user logs in as `role` on the socket, without a password.
std::string peer_hba_line(std::string_view role);

}  // namespace pgherd
