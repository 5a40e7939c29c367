#include "postgres/guard/dead_mans_switch.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"

namespace pgherd::guard {

Result<DeadMansSwitch> DeadMansSwitch::make(int signal) {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
        return fail(fmt::format("cannot create socket pair: {}", std::strerror(errno)));
    DeadMansSwitch made;
    made.ends_ = {Descriptor(ends[0]), Descriptor(ends[1])};
    for (const int end : ends)
        if (::fcntl(end, F_SETSIG, signal) != 0 || ::fcntl(end, F_SETFL, O_ASYNC) != 0)
            return fail(fmt::format("cannot enable signal delivery on socket: {}", std::strerror(errno)));
    return made;
}

Status DeadMansSwitch::verify_kernel() {
    {
        PGHERD_TRY(const DeadMansSwitch trial, make(SIGCHLD));
        PGHERD_CHECK(trial.aim_at(::getpid(), ::getuid()));
    }
    sigset_t pending;
    if (::sigpending(&pending) == 0 && sigismember(&pending, SIGCHLD) == 1) return {};
    return fail("this kernel sends no signal when a socket with O_ASYNC is closed");
}

bool DeadMansSwitch::aim_at_caller() const {
    return set_owner(::getpid());
}

Status DeadMansSwitch::aim_at(pid_t pid, uid_t user) const {
    // The kernel drops the signal unless the owner was set by the same user or by the machine's root. The
    // root of a user namespace is neither, so it takes the real user id of the process for this call.
    constexpr auto kUnchanged = static_cast<uid_t>(-1);
    const uid_t own = ::getuid();
    const bool changed = user != own && ::setresuid(user, kUnchanged, kUnchanged) == 0;
    const int error = set_owner(pid) ? 0 : errno;
    const bool restored = !changed || ::setresuid(own, kUnchanged, kUnchanged) == 0;
    PGHERD_ASSERT(restored, "the guard cannot return to its own user");
    if (error != 0)
        return fail(fmt::format("cannot arrange for process {} to exit with the guard: {}", pid,
                                std::strerror(error)));
    return {};
}

void DeadMansSwitch::call_off() {
    for (const Descriptor& end : ends_)
        if (end) ::fcntl(end.get(), F_SETFL, 0);
    ends_ = {};
}

bool DeadMansSwitch::set_owner(pid_t pid) const {
    return std::ranges::all_of(
        ends_, [pid](const Descriptor& end) { return ::fcntl(end.get(), F_SETOWN, pid) == 0; });
}

}  // namespace pgherd::guard
