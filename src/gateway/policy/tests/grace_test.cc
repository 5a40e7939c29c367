#include "gateway/policy/grace.h"

#include <gtest/gtest.h>

namespace pgherd::gateway {
namespace {

using namespace std::chrono_literals;

constexpr Instant kOrder = Instant{} + 1h;

TEST(Grace, ThatIsNeededIsRenewedTenTimes) {
    Grace grace;
    EXPECT_EQ(grace.in_case(kOrder, kOrder, 3s), kOrder + 100ms);
    Instant now = kOrder;
    for (std::uint64_t round = 0; round < 10; ++round, now += 1s) {
        EXPECT_EQ(grace.when_needed(round, now), now + 100ms);
        EXPECT_EQ(grace.when_needed(round, now + 50ms), now + 100ms);
    }
    EXPECT_EQ(grace.when_needed(10, now), now);
}

TEST(Grace, ThatMayBeUselessIsNotRenewed) {
    Grace grace;
    EXPECT_EQ(grace.in_case(kOrder + 10ms, kOrder, 3s), kOrder + 110ms);
    EXPECT_EQ(grace.in_case(kOrder + 90ms, kOrder, 3s), kOrder + 110ms);
}

TEST(Grace, ThatMayBeUselessLeavesMostOfTheDrain) {
    EXPECT_EQ(Grace().in_case(kOrder + 2s, kOrder, 3s), kOrder + 750ms);
}

}  // namespace
}  // namespace pgherd::gateway
