// Settings have changed, so PostgreSQL has to reload them. If that fails (the disk is full, say), it is tried
// again, less and less often, until it succeeds. Each cause of failure is logged once.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "lib/base/time.h"

namespace pgherd::agent {

class OwedReload {
  public:
    // Settings have changed: a reload is due at once, whatever failed before.
    void ask() {
        owed_ = true;
        failures_ = 0;
        not_before_ = {};
    }
    bool owed() const { return owed_; }
    bool due(Instant now) const { return owed_ && now >= not_before_; }
    // A reload begins. Settings that change from now on need another one.
    void begin() { owed_ = false; }
    void succeeded() { cause_.clear(); }
    // Gives true if this cause was not logged yet.
    bool failed(const std::string& cause, Instant now) {
        if (!owed_) not_before_ = now + std::min<Duration>(kFirst * (1 << std::min(failures_++, 10)), kMost);
        owed_ = true;
        return std::exchange(cause_, cause) != cause;
    }

  private:
    static constexpr Duration kFirst = std::chrono::seconds(1);
    static constexpr Duration kMost = std::chrono::seconds(60);
    bool owed_ = false;
    int failures_ = 0;
    Instant not_before_;
    std::string cause_;  // of the last failure
};

}  // namespace pgherd::agent
