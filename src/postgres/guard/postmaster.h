// The postmaster, from its start to the end of its last process.
//
// Sessions outlive a dead postmaster for tens of milliseconds and can still acknowledge a commit. As the
// guard is a subreaper, they become its children, and it kills every one of them. Only then is the instance
// gone. An orphan is spared only if its environment can be read and has the brain's mark. The children of an
// adopted postmaster do not come to the guard. It finds them by their program and their working directory,
// which is the data directory for every process of PostgreSQL.
//
// Started or adopted, it gets SIGQUIT from the kernel when the guard dies, unless it was let go.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"
#include "postgres/guard/dead_mans_switch.h"
#include "postgres/guard/processes.h"
#include "postgres/guard/protocol.h"

namespace pgherd::guard {

class Postmaster {
  public:
    ~Postmaster();

    Status start(ProcessSpec spec);
    Status adopt(pid_t pid);
    Status send(int signal) const;
    // Sends SIGKILL to it and to everything that came from it. sweep() tells when all are gone.
    void kill_all();
    // A running postmaster will outlive this process.
    void let_go();
    // A running postmaster will end with this process, by a new switch that no child holds. After a failure
    // all is as it was.
    Status hold();

    // Called for each child that was reaped. True if it was the postmaster.
    bool reaped(pid_t pid, int status);
    // Called when an adopted postmaster has died (its pidfd is readable).
    void adopted_died();
    // Kills what is left of a dead postmaster, but not `brain`. True when nothing is left.
    bool sweep(pid_t brain);

    PostmasterPhase phase() const { return phase_; }
    pid_t pid() const { return pid_; }
    std::uint64_t start_time() const { return start_time_; }
    bool adopted() const { return adopted_; }
    bool is_let_go() const { return let_go_; }
    int last_exit() const { return last_exit_; }
    int pidfd() const { return pidfd_; }  // of an adopted one, else -1
    std::string take_error() { return take_start_error(errors_); }

  private:
    std::vector<pid_t> left_behind(pid_t brain) const;
    Status aim_new_switch(pid_t pid, uid_t user);
    void close_pidfd();

    PostmasterPhase phase_ = PostmasterPhase::none;
    pid_t pid_ = 0;
    std::uint64_t start_time_ = 0;
    uid_t user_ = 0;
    DeadMansSwitch switch_;
    bool let_go_ = false;
    bool adopted_ = false;
    Footprint footprint_;  // of an adopted one
    int pidfd_ = -1;
    int errors_ = -1;
    int last_exit_ = 0;
};

}  // namespace pgherd::guard
