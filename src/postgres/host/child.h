// Runs PostgreSQL's tools and users' commands as child processes of the right user. They end with this
// process. When the wait is cancelled or its deadline passes, the whole process group is killed.
#pragma once

#include <csignal>
#include <functional>
#include <string>
#include <vector>

#include "lib/eventloop/async.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

struct ChildSpec {
    std::vector<std::string> argv;
    std::vector<std::string> environment;             // see tool_environment()
    std::string working_directory = "/";              // empty: that of this process
    std::function<void(std::string_view)> on_output;  // gets each piece of output
    // Ends it when the wait is over or this process dies. Another one than SIGKILL lets it clean up.
    int end_signal = SIGKILL;
    int inherited_fd = -1;  // stays open in the child
};

struct ChildResult {
    int status = 0;      // wait status
    std::string output;  // standard output and error; the last 64 kB of them

    bool succeeded() const { return status == 0; }
    // Whether the output mentions a full volume or an exceeded quota.
    bool ran_out_of_space() const;
    // "exited with code 1: <the line with the cause>" or "was terminated by signal 9"
    std::string describe() const;
};

// Errors: not_found (the program cannot be executed), timeout.
Async<ChildResult> run_child(const Identity& identity, ChildSpec spec, Instant deadline);
// A command from the configuration, with these arguments after its own words. It runs where the agent was
// started, or in "/" if its user may not enter that directory.
ChildSpec users_command(const Identity& identity, const std::string& command,
                        const std::vector<std::string>& arguments, std::vector<std::string> environment);

// The environment of this process without PG* and without the agent's own settings, which hold passwords.
// HOME and USER are those of the identity. `extra` has "NAME=value".
std::vector<std::string> tool_environment(const Identity& identity, const std::vector<std::string>& extra);
// The same for the postmaster, without the guard's mark.
std::vector<std::string> server_environment(const Identity& identity);

// Kills the processes that were started with this variable, "NAME=value", and waits some seconds for their
// end.
Async<void> end_processes_with(std::string variable);

}  // namespace pgherd::postgres
