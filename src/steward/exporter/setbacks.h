// Keeps a statement that fails each time from filling the server's log.
#pragma once

#include <chrono>

#include "lib/base/time.h"

namespace pgherd::exporter {

class Setbacks {
  public:
    bool any() const { return count_ > 0; }
    // One failure may be chance, such as a database that was dropped at that moment. The second one in a row
    // begins a pause.
    bool allow_try(Instant now) const { return count_ < 2 || now - last_ >= std::chrono::minutes(5); }
    void note(bool worked, Instant now) {
        count_ = worked ? 0 : count_ + 1;
        last_ = now;
    }

  private:
    int count_ = 0;
    Instant last_;
};

}  // namespace pgherd::exporter
