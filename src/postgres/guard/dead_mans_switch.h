// Has the kernel send a signal to another process when this one dies, unless this one has called it off.
//
// The switch is a socket pair with O_ASYNC on both ends, which only this process holds. However it dies, the
// kernel closes one end first, and the other end reports that to its owner (F_SETOWN and F_SETSIG in
// fcntl(2)). The owner needs no descriptor and need not be a child. The kernel remembers the process and not
// its number, so no stranger is ever signalled.
//
// PR_SET_PDEATHSIG would not do: only the process itself can set or clear it, and PostgreSQL does neither.
#pragma once

#include <array>

#include <sys/types.h>

#include "lib/base/descriptor.h"
#include "lib/base/result.h"

namespace pgherd::guard {

// Destroying a switch sends the signal, too. A child holds it from fork() to exec(), and delays the signal
// for so long.
class DeadMansSwitch {
  public:
    // It signals nobody until it is aimed.
    static Result<DeadMansSwitch> make(int signal);
    // Fails where the kernel does not send the signal, as a sandbox might. SIGCHLD must be blocked and not
    // pending; it is pending afterwards.
    static Status verify_kernel();

    // For a child after fork() and after its change of user. If it is false, errno says why.
    bool aim_at_caller() const;
    // `user` is the real user of the process.
    Status aim_at(pid_t pid, uid_t user) const;
    // No signal is sent any more, whoever else holds the switch.
    void call_off();

  private:
    bool set_owner(pid_t pid) const;

    std::array<Descriptor, 2> ends_;
};

}  // namespace pgherd::guard
