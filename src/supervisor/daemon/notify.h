// The watchdog that systemd has for services.
#pragma once

#include <string>

#include "lib/ports/clock.h"

namespace pgherd::supervisor {

// Says WATCHDOG=1 at half of the interval that the manager asked for, if it did.
class Watchdog {
  public:
    Watchdog(Clock& clock, std::string manager);

  private:
    void ping();
    Clock& clock_;
    std::string manager_;  // its socket
    Duration every_{};
    Timer timer_;
};

}  // namespace pgherd::supervisor
