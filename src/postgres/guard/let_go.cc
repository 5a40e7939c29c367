#include "postgres/guard/let_go.h"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <vector>

#include <elf.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/time.h"

namespace pgherd::guard {

#if defined(__x86_64__) || defined(__aarch64__)

namespace {

// How each kind of processor makes a system call with two arguments.
using Word = unsigned long long;
#ifdef __x86_64__
constexpr long kInstruction = 0x050f;  // "syscall"
constexpr long kInstructionBits = 0xffff;

Word& place(user_regs_struct& registers) {
    return registers.rip;
}

void ask(user_regs_struct& registers, Word number, Word first, Word second) {
    registers.rax = number;
    registers.orig_rax = ~0ULL;  // it does not stand in a system call that would begin anew
    registers.rdi = first;
    registers.rsi = second;
}

Word answer(const user_regs_struct& registers) {
    return registers.rax;
}
#else
constexpr long kInstruction = 0xd4000001;  // "svc 0"
constexpr long kInstructionBits = 0xffffffff;

Word& place(user_regs_struct& registers) {
    return registers.pc;
}

void ask(user_regs_struct& registers, Word number, Word first, Word second) {
    registers.pc += 4;  // where it stands, the kernel may put the number of a system call that it begins anew
    registers.regs[8] = number;
    registers.regs[0] = first;
    registers.regs[1] = second;
}

Word answer(const user_regs_struct& registers) {
    return registers.regs[0];
}
#endif

constexpr Duration kPatience = std::chrono::seconds(1);

// A process that this one holds like a debugger does. It goes on when this ends.
class Held {
  public:
    explicit Held(pid_t pid) : pid_(pid), limit_(boottime_now() + kPatience) {}
    ~Held() {
        if (!seized_) return;
        ::ptrace(PTRACE_DETACH, pid_, 0, 0);
        for (const int signal : signals_) ::kill(pid_, signal);
        ::kill(::getpid(), SIGCHLD);
    }
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;

    Status stop() {
        if (::ptrace(PTRACE_SEIZE, pid_, 0, 0) != 0) return failed("hold");
        seized_ = true;
        if (::ptrace(PTRACE_INTERRUPT, pid_, 0, 0) != 0) return failed("interrupt");
        return await([](int why) { return why >> 8 == PTRACE_EVENT_STOP; }, PTRACE_CONT);
    }

    // Has the process make this system call where it stands.
    Status call(Word number, Word first, Word second) {
        user_regs_struct before{};
        if (!registers(PTRACE_GETREGSET, before)) return failed("read the registers of");
        user_regs_struct now = before;
        ask(now, number, first, second);
        const Word at = place(now);
        errno = 0;
        const long code = ::ptrace(PTRACE_PEEKTEXT, pid_, at, 0);
        if (errno != 0) return failed("read the code of");
        if (::ptrace(PTRACE_POKETEXT, pid_, at, (code & ~kInstructionBits) | kInstruction) != 0)
            return failed("change the code of");
        Status made;
        if (!registers(PTRACE_SETREGSET, now) || ::ptrace(PTRACE_SINGLESTEP, pid_, 0, 0) != 0)
            made = failed("step through");
        if (made) made = await([](int why) { return why == SIGTRAP; }, PTRACE_SINGLESTEP);
        if (made && (!registers(PTRACE_GETREGSET, now) || answer(now) != 0))
            made = failed("have a system call made by");
        ::ptrace(PTRACE_POKETEXT, pid_, at, code);
        registers(PTRACE_SETREGSET, before);
        return made;
    }

  private:
    bool registers(__ptrace_request request, user_regs_struct& values) const {
        iovec whole{&values, sizeof values};
        return ::ptrace(request, pid_, NT_PRSTATUS, &whole) == 0;
    }

    // The guard keeps SIGCHLD blocked, and gets it back at the end.
    static void await_child() {
        sigset_t child;
        sigemptyset(&child);
        sigaddset(&child, SIGCHLD);
        const timespec longest{.tv_sec = 0, .tv_nsec = 10'000'000};
        ::sigtimedwait(&child, nullptr, &longest);
    }

    Status failed(const char* verb) const {
        return fail(fmt::format("cannot {} process {}: {}", verb, pid_, std::strerror(errno)));
    }

    // Waits for a stop of this kind. Signals that come meanwhile are noted, and sent again at the end.
    template <class Wanted>
    Status await(Wanted wanted, __ptrace_request go_on) {
        while (boottime_now() < limit_) {
            siginfo_t info{};
            // The end of the process is left for those who wait for it.
            if (::waitid(P_PID, static_cast<id_t>(pid_), &info, WSTOPPED | WNOHANG | __WALL) != 0)
                return failed("wait for");
            if (info.si_pid == 0) {
                await_child();
                continue;
            }
            if (wanted(info.si_status)) return {};
            if (info.si_status >> 8 == 0) signals_.push_back(info.si_status);
            if (::ptrace(go_on, pid_, 0, 0) != 0) return failed("go on with");
        }
        errno = ETIMEDOUT;
        return failed("stop");
    }

    pid_t pid_;
    Instant limit_;
    bool seized_ = false;
    std::vector<int> signals_;
};

}  // namespace

Status let_go(pid_t pid) {
    Held process(pid);
    PGHERD_CHECK(process.stop());
    return process.call(SYS_prctl, PR_SET_PDEATHSIG, 0);
}

#else

Status let_go(pid_t) {
    return fail("this is not done on this kind of processor");
}

#endif

}  // namespace pgherd::guard
