// The machine's watchdog device, for the case that the guard itself cannot act: the kernel hangs, or SIGKILL
// does not end a process. Every renewal of the deadline sets the device to fire shortly after it. So no
// separate keep-alive can outlive the lease.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "lib/base/time.h"
#include "postgres/guard/guard.h"
#include "postgres/guard/protocol.h"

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
    WatchdogStatus status() const;

  private:
    Status try_arm(Duration remaining);

    WatchdogMode mode_;
    std::string device_;
    int fd_ = -1;
    std::string failure_;
};

// Succeeds if nothing suggests that Watchdog::arm(remaining) would fail, or that the device would reset the
// machine without cause. Opening a watchdog starts its timer, and some cannot be stopped again. So this
// function never opens the device, and relies on its permissions and on what the kernel shows below `sysfs`.
// `held`: this member's guard has the device open.
Status inspect_watchdog(const std::string& device, Duration remaining, bool held,
                        const std::string& sysfs = "/sys");

}  // namespace pgherd::guard
