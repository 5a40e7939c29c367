// How far a replica site is behind, in time.
//
// The age of the last replayed commit grows while the primary is idle, and depends on two clocks. So the lag
// is the time since the primary site first reported a position that has not been replayed yet.
#pragma once

#include <optional>
#include <vector>

#include "lib/base/lsn.h"
#include "lib/base/time.h"

namespace pgherd::site {

class Lag {
  public:
    void primary_is_at(Lsn position, Instant now);
    void replica_is_at(Lsn replayed);
    // `in_contact`: the last position is recent. `commit_age`: of the last replayed commit, which the lag
    // cannot exceed.
    Duration at(Instant now, bool in_contact, std::optional<Duration> commit_age) const;
    // How long ago the primary had nothing but what has been replayed. Absent if that was never seen.
    std::optional<Duration> since_complete(Instant now) const;
    // The latest position of the primary, unless it has been replayed.
    Lsn last_position() const { return waiting_.empty() ? Lsn{} : waiting_.back().position; }

  private:
    struct Sample {
        Lsn position;
        Instant heard;
    };
    std::vector<Sample> waiting_;
    std::optional<Instant> heard_;
    std::optional<Instant>
        complete_;  // of the latest replayed sample; without one, the lag began before the first
};

}  // namespace pgherd::site
