// The watchdog that systemd has for services.
#pragma once

#include "lib/ports/clock.h"

namespace pgherd::supervisor {

// Says WATCHDOG=1 at half of the interval that the manager asked for, if it did.
class Watchdog {
  public:
    explicit Watchdog(Clock& clock);

  private:
    void ping();
    Clock& clock_;
    Duration every_{};
    Timer timer_;
};

}  // namespace pgherd::supervisor
