#include "gateway/policy/grace.h"

#include <algorithm>
#include <utility>

namespace pgherd::gateway {
namespace {

constexpr Duration kGrace = std::chrono::milliseconds(100);
constexpr int kMostGraces = 10;

}  // namespace

Instant Grace::when_needed(std::uint64_t round, Instant now) {
    if (std::exchange(round_, round) != round) needed_until_ = granted_++ < kMostGraces ? now + kGrace : now;
    return needed_until_;
}

Instant Grace::in_case(Instant now, Instant ordered_at, Duration drain) {
    if (!in_case_until_) in_case_until_ = std::min(now + kGrace, ordered_at + drain / 4);
    return *in_case_until_;
}

}  // namespace pgherd::gateway
