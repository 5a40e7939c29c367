// The processes of this machine, as /proc shows them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <sys/types.h>

namespace pgherd {

struct ProcessInfo {
    pid_t pid = 0;
    pid_t parent = 0;
    pid_t group = 0;
    pid_t session = 0;
    char state = '?';         // 'Z' = dead, not reaped
    std::uint64_t start = 0;  // clock ticks since boot; with the number, it names a process for good
};

std::optional<ProcessInfo> process_info(pid_t pid);
// Gives nothing when /proc cannot be read.
std::vector<ProcessInfo> all_processes();
// The children of this process, which must have one thread. Those that have ended belong to them until they
// are reaped. Where the kernel does not list them, these are all processes.
std::vector<ProcessInfo> own_children();

// What `top` calls this process: "pgherd-guard". The kernel keeps 15 characters.
void name_process(std::string_view role);

}  // namespace pgherd
