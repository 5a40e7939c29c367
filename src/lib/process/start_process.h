// Starts one process. This is quick, because the child shares our memory until it runs the other program. An
// error of any step is returned here, and is not hidden in an exit code.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/environment.h"
#include "lib/base/result.h"
#include "lib/process/users.h"

namespace pgherd {

// The process leads a group of its own, or a session.
struct ProcessOptions {
    std::vector<std::string> command;  // the first is what find_executable takes, in our own PATH
    Environment environment;           // nothing else is inherited
    std::string working_dir;           // empty = ours
    std::optional<ProcessUser> user;   // without our supplementary groups; our own user keeps all
    int standard_input = -1;           // -1 = /dev/null; the descriptors stay the caller's
    int standard_output = -1;
    int standard_error = -1;
    bool new_session = false;
    int parent_death_signal = 0;        // that it gets when this process is gone; 0 = none
    bool controlling_terminal = false;  // `standard_output` is a terminal, and becomes the new session's
    bool join_our_group = false;        // instead of leading one: whoever kills our group kills it, too
};

// The path of a program: `name` itself if it has a slash, otherwise the first executable file of this name in
// the directories of `search_path`.
Result<std::string> find_executable(std::string_view name, std::string_view search_path);

// Gives the process id. The caller has to reap the process.
Result<int> start_process(const ProcessOptions& options);

// Starts the process and blocks until it has exited. Gives its wait status.
Result<int> run_process(const ProcessOptions& options);

// 128 + n for signal n, as shells have it.
int exit_code_of(int wait_status);

}  // namespace pgherd
