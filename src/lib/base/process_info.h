// The processes of this machine, as /proc shows them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "lib/base/result.h"

namespace pgherd {

struct ProcessInfo {
    pid_t pid = 0;
    pid_t parent = 0;
    pid_t group = 0;
    pid_t session = 0;
    char state = '?';         // 'Z' = dead, not reaped
    bool exiting = false;     // the kernel has begun to end it; also true for a zombie
    std::uint64_t start = 0;  // clock ticks since boot; with the number, it names a process for good
};

std::optional<ProcessInfo> process_info(pid_t pid);
// This becomes true before the kernel closes the process's descriptors, and so before its children notice the
// exit. If /proc is unreadable, it is true only after the process has been reaped.
bool is_exiting_or_gone(pid_t pid);
// Gives nothing when /proc cannot be read.
std::vector<ProcessInfo> all_processes();
// The children of this process, which must have one thread. Those that have ended belong to them until they
// are reaped. Where the kernel does not list them, these are all processes.
std::vector<ProcessInfo> own_children();

// The command line as the kernel has it, with NUL bytes between its words. PostgreSQL's processes overwrite
// it with what they are doing. Empty if the process has ended, or cannot be read.
std::string process_title(pid_t pid);
std::vector<std::string> process_arguments(pid_t pid);
// What `top` calls it. Nothing if it cannot be read.
std::optional<std::string> process_name(pid_t pid);
// "NAME=value" for each variable with which it was started.
Result<std::vector<std::string>> process_environment(pid_t pid);
// A text that changes whenever the process has run. Empty if it cannot be read.
std::string process_run_time(pid_t pid);

struct ProcessStatus {
    char state = '?';
    std::optional<uid_t> real_user;
    std::uint64_t pending_signals = 0;  // for the process or its first thread
    std::uint64_t caught_signals = 0;

    bool has_pending(int signal) const { return (pending_signals >> (signal - 1) & 1U) != 0; }
    bool catches(int signal) const { return (caught_signals >> (signal - 1) & 1U) != 0; }
};

std::optional<ProcessStatus> process_status(pid_t pid);

// What `top` calls this process: "pgherd-guard". The kernel keeps 15 characters.
void name_process(std::string_view role);

}  // namespace pgherd
