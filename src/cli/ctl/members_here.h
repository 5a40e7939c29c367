// The members whose files are on this machine: all of `pgherd up`, or the one whose agent's file was named.
#pragma once

#include <string>
#include <vector>

#include "cli/ctl/location.h"

namespace pgherd::ctl {

// What a member does not have is empty.
struct MemberHere {
    std::string name;
    std::string agent_file;
    std::string api_url;
    std::string data_dir;
    std::string postgres_log;  // without it, PostgreSQL writes to the output of its agent
    std::string supervisor_socket;
    std::string service_prefix;
    std::string service_logs;  // the directory in which the supervisor keeps SERVICE.log
    bool managed = false;      // its machine was set up by `init` or `join`

    std::string agent_service() const { return service_prefix.empty() ? "postgresql" : name; }
};

std::vector<MemberHere> members_here(const Location& location);

// Whether this is the agent's file that `init` or `join` has written.
bool is_of_managed_machine(const AgentConfig& agent);
bool is_on_witness(const Location& location);

}  // namespace pgherd::ctl
