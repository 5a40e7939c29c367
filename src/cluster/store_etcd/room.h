// How full etcd is, and whether to discard a part of its history.
//
// etcd keeps every version of every key until somebody compacts it, and by default nobody does. At its quota
// it refuses all writes. Compaction concerns all users of an etcd, so pgherd begins late, discards only the
// older half, and leaves it to whoever else does it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/time.h"

namespace pgherd::etcd {

struct Room {
    double used = 0;  // bytes
    double quota = 0;
    std::int64_t revision = 0;
    std::int64_t compacted = 0;  // the history begins here

    bool nearly_full() const { return used > 0.8 * quota; }
};

// From the answer to GET /metrics. Nothing: it does not tell, or etcd has no quota.
std::optional<Room> parse_room(std::string_view metrics);
// The time to the next look. Nobody is expected to write more than a megabyte in a second.
Duration until_next_look(const Room& room);

class Compactions {
  public:
    // Up to which revision the history is to be discarded now.
    std::optional<std::int64_t> due(const Room& room, Instant now);

  private:
    std::optional<std::int64_t> compacted_;  // at the last look
    std::int64_t asked_ = 0;
    Instant not_before_ = Instant::min();  // unless it is nearly full
};

}  // namespace pgherd::etcd
