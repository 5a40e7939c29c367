// Finds a moment at which a planned stop of the primary can hold all sessions without waiting for one of
// them.
//
// While the leader prepares the stop, clients are served until no transaction is slow. If one becomes slow
// just when all are being held, the others are released and held again later. Where slow transactions are so
// frequent that no such moment comes within `drain`, waiting for them is the lesser evil.
#pragma once

#include <cstdint>

#include "lib/base/time.h"

namespace pgherd::gateway {

// Of the sessions on the primary.
struct Activity {
    int unprepared = 0;
    int slow = 0;  // in a transaction that is no longer short, and has not used up `drain`
};

class QuietMoment {
  public:
    enum class Phase : std::uint8_t { none, preparing, stopping };
    void update(Phase phase, const Activity& activity, Duration drain, Instant now);

    bool is_prepared() const { return prepared_; }
    // The stop has been announced, but the sessions go on for now.
    bool is_released() const { return released_; }
    // When update() must be called again, even without news.
    Instant next_update() const { return next_update_; }

  private:
    Phase phase_ = Phase::none;
    Instant searching_since_ = Instant::max();
    int releases_left_ = 0;
    bool prepared_ = false;
    bool released_ = false;
    Instant next_update_ = Instant::max();
};

}  // namespace pgherd::gateway
