// Starts processes as another user, and finds those that a postmaster has left behind.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "lib/base/result.h"
#include "postgres/guard/dead_mans_switch.h"

namespace pgherd::guard {

struct ProcessSpec {
    std::string program;  // the file to execute; empty = argv[0]
    std::vector<std::string> argv;
    std::vector<std::string> environment;
    std::string working_directory;  // empty = as it is
    std::string log_file;           // for standard output and error; standard input is closed then
    int output = -1;                // the same with a descriptor; neither = as they are
    bool change_user = false;
    uid_t uid = 0;
    gid_t gid = 0;
    std::vector<gid_t> groups;
    int death_signal = 0;                              // sent to it when this process dies
    bool new_session = false;                          // otherwise only a process group of its own
    int nice_increment = 0;                            // added to the nice value that it inherits
    int inherited_fd = -1;                             // kept open
    const DeadMansSwitch* dead_mans_switch = nullptr;  // is aimed at it before it executes the program
};

struct StartedProcess {
    pid_t pid = 0;
    int errors = -1;  // readable without blocking once the process is gone: why it could not be executed
};

// Returns before the program is executed, as the file system may hang.
Result<StartedProcess> start_process(const ProcessSpec& spec);
// Reads why the program could not be executed, and closes `errors`.
std::string take_start_error(int& errors);

// Whether the process was started with this variable. False if its environment cannot be read.
bool has_variable(pid_t pid, const std::string& name);

// Nothing if the process is gone.
std::optional<uid_t> real_user(pid_t pid);

// The program and the working directory of a process. Processes of an adopted postmaster are found by them.
struct Footprint {
    dev_t program_device = 0;
    ino_t program = 0;
    dev_t directory_device = 0;
    ino_t directory = 0;
    bool operator==(const Footprint&) const = default;
};
std::optional<Footprint> footprint(pid_t pid);

}  // namespace pgherd::guard
