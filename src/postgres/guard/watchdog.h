// The machine's watchdog device, for the case that the guard itself cannot act: the kernel hangs, or SIGKILL
// does not end a process. Every renewal of the deadline sets the device to fire shortly after it. So no
// separate keep-alive can outlive the lease.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "lib/base/time.h"
#include "postgres/guard/guard.h"

namespace pgherd::guard {

class Watchdog {
  public:
    Watchdog(WatchdogMode mode, std::string device) : mode_(mode), device_(std::move(device)) {}
    ~Watchdog() { disarm(); }
    Watchdog(const Watchdog&) = delete;
    Watchdog& operator=(const Watchdog&) = delete;

    // Lets the device fire after `remaining` at the earliest. Fails only if the device is required.
    Status arm(Duration remaining);
    // Closes the device so that it does not fire.
    void disarm();
    bool active() const { return fd_ >= 0; }

  private:
    Status try_arm(Duration remaining);

    WatchdogMode mode_;
    std::string device_;
    int fd_ = -1;
};

}  // namespace pgherd::guard
