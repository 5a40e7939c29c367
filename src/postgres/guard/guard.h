// The guard is the parent of the brain and of the postmaster. It keeps the promise of the lease.
//
// A lease protects the data only if a primary stops when the lease runs out, even if the agent is dead, hangs
// or is swapped out. So a second process, small enough to be read in one sitting, holds the postmaster and a
// deadline. When CLOCK_BOOTTIME reaches the deadline that the brain has given last, the guard kills the
// postmaster and everything that came from it. A brain that crashes and comes back in time does not disturb
// PostgreSQL.
//
// When the guard itself dies, the kernel sends the postmaster SIGQUIT (dead_mans_switch.h).
//
// PostgreSQL inherits the reading end of a pipe whose writing end only the guard has. When the guard dies,
// the kernel closes that pipe before it ends PostgreSQL. Who must know first can watch it
// (postgres/sql/server_end.h).
//
// The guard is POSIX only: one thread, poll(), no coroutine, no library beyond base. It knows of PostgreSQL
// only that SIGKILL ends its processes, and of the cluster only the deadline.
#pragma once

#include <string>
#include <vector>

namespace pgherd::guard {

enum class WatchdogMode { off, automatic, required };

struct GuardOptions {
    std::string name;                // for messages: the member
    std::string program;             // the brain's file; empty = the first of its arguments
    std::vector<std::string> brain;  // argv of the brain; its environment gets PGHERD_GUARD_FD
    WatchdogMode watchdog = WatchdogMode::off;
    std::string watchdog_device = "/dev/watchdog";
};

// Returns when the brain has ended on purpose (exit code 0, or 1 before it ever said `ready`) and PostgreSQL
// is stopped, or was let go. The result is the exit code of the program. SIGTERM, SIGINT and SIGHUP are
// passed on to the brain.
int run_guard(const GuardOptions& options);

}  // namespace pgherd::guard
