// Whether a process of PostgreSQL has read changed settings, after its postmaster was told to read them.
//
// A process reads them at the top of its main loop, but it does not tell. It is concluded from two looks:
// first it sleeps and no SIGHUP is pending, then the server says that it waits in its main loop. A signal
// would have ended that wait, so there was none. This must be seen twice in a row, because the process may
// just have been on its way into the wait.
#pragma once

#include <optional>
#include <string>

#include "lib/base/time.h"

namespace pgherd::postgres {

class HangupWatch {
  public:
    // Called before each question to the server …
    void look(const std::string& pid);
    // … and with its answer: whether the process waits in its main loop.
    void judge(bool waits) { seen_ = look_ == Look::asleep && waits ? seen_ + 1 : 0; }

    bool has_waited() const { return seen_ >= 2; }
    // A busy process is never seen waiting. But it has passed the top of its loop since the signal.
    bool has_turned() const { return turned_; }

  private:
    enum class Look { unhandled, running, asleep };
    static Look look_at(const std::string& pid);

    Look look_ = Look::unhandled;
    std::optional<Instant> since_;  // the first look that found no unhandled signal
    bool turned_ = false;
    int seen_ = 0;
};

}  // namespace pgherd::postgres
