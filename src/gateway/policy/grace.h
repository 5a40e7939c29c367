// How long a session may put off its move, because its next request may release a lock or read a sequence.
// All other sessions wait meanwhile, so this is short.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/time.h"

namespace pgherd::gateway {

// Both functions are called when the session is idle, and return the time until which a request may begin.
class Grace {
  public:
    // For a session that is known to need it: a few more transactions, as long as they follow each other
    // closely. `round` counts the requests that the server has answered.
    Instant when_needed(std::uint64_t round, Instant now);
    // For a session that may not need it at all: once, and only so early that it keeps most of `drain`.
    Instant in_case(Instant now, Instant ordered_at, Duration drain);

  private:
    int granted_ = 0;
    std::optional<std::uint64_t> round_;
    Instant needed_until_;
    std::optional<Instant> in_case_until_;
};

}  // namespace pgherd::gateway
