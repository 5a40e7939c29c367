// How often a position in the WAL is written into the store.
//
// etcd keeps every version of a record, and a cluster with one commit a second has new positions all the
// time. But a few bytes change no decision and no list. So a position that has moved far is written whenever
// it is looked at, and small moves are written once a minute on average. Writes that were saved up serve
// short bursts at once, and the last of them are kept for positions that have come to rest.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/lsn.h"
#include "lib/base/time.h"

namespace pgherd::agent {

class PositionPace {
  public:
    // Whether a record that has changed by a small move is written now.
    bool admits(Lsn position, Instant now) {
        const bool rests = std::exchange(last_, position) == position;
        const Instant spent = std::max(spent_until_, now - kSavedUp);
        if (spent + kCost + (rests ? Duration{} : kSavedUp / 2) > now) return false;
        spent_until_ = spent + kCost;
        return true;
    }

  private:
    static constexpr Duration kCost = std::chrono::minutes(1);
    static constexpr Duration kSavedUp = 60 * kCost;

    Lsn last_;
    Instant spent_until_ = Instant::min();
};

}  // namespace pgherd::agent
