#include "gateway/policy/quiet.h"

#include <algorithm>
#include <utility>

namespace pgherd::gateway {
namespace {

constexpr int kMostReleases = 5;

}  // namespace

void QuietMoment::update(Phase phase, const Activity& activity, Duration drain, Instant now) {
    if (const Phase before = std::exchange(phase_, phase); before != phase) {
        searching_since_ = Instant::max();
        // A leader that has not let the gateways prepare is in a hurry, or too old to wait for them any
        // longer.
        if (before != Phase::preparing) releases_left_ = phase == Phase::preparing ? kMostReleases : 0;
    }
    if (phase == Phase::stopping || activity.unprepared == 0)
        searching_since_ = std::min(searching_since_, now);
    const Instant gives_up = searching_since_ == Instant::max() ? Instant::max() : searching_since_ + drain;
    const bool is_busy = activity.slow > 0;
    if (is_busy && now >= gives_up) releases_left_ = 0;
    prepared_ = phase == Phase::preparing && (now >= gives_up || (activity.unprepared == 0 && !is_busy));
    released_ = phase == Phase::stopping && is_busy && now < gives_up && (released_ || releases_left_-- > 0);
    next_update_ = phase != Phase::none && now < gives_up ? gives_up : Instant::max();
}

}  // namespace pgherd::gateway
