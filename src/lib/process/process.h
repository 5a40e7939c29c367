// All children of this program: starts them and tells how they ended.
//
// One SIGCHLD may stand for several children that have ended, so each time all of them are reaped. With
// `Orphans::adopt` this includes orphans: processes that some child has started and left behind. The program
// becomes their subreaper. It then must be the only part of the program
// that waits for children. A process id stays valid until `on_exit` was called, so a signal never reaches
// an unrelated process.
#pragma once

#include <functional>
#include <memory>

#include "lib/eventloop/loop.h"
#include "lib/process/start_process.h"

namespace pgherd {

class Processes {
  public:
    enum class Orphans { ignore, adopt };
    // This program ignores SIGPIPE from then on, so that writing to a child that has ended is only an error.
    explicit Processes(EventLoop& loop, Orphans orphans = Orphans::adopt);
    // Forgets its children; they live on.
    ~Processes();
    Processes(const Processes&) = delete;
    Processes& operator=(const Processes&) = delete;

    // Gives the process id. `on_exit` is called once from the loop, never from inside this call: with the
    // exit code, or 128 + n after signal n.
    Result<int> start(const ProcessOptions& options, std::function<void(int code)> on_exit);
    // `on_exit` is not called for this process. It is still reaped.
    void forget(int pid);
    bool alive(int pid) const;

    // Errors: not_found (it has ended), failed.
    Status signal(int pid, int number);
    // Signals the process group that this process leads, until the process is reaped.
    Status signal_group(int pid, int number);

  private:
    struct Core;
    std::shared_ptr<Core> core_;
};

}  // namespace pgherd
