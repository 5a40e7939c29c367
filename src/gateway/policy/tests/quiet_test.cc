#include "gateway/policy/quiet.h"

#include <gtest/gtest.h>

namespace pgherd::gateway {
namespace {

using namespace std::chrono_literals;
using enum QuietMoment::Phase;

struct QuietTest : ::testing::Test {
    const QuietMoment& at(Duration time, QuietMoment::Phase phase, Activity activity) {
        quiet.update(phase, activity, 3s, Instant() + time);
        return quiet;
    }
    QuietMoment quiet;
};

TEST_F(QuietTest, AGatewayIsPreparedWhileNoSessionIsUnpreparedOrSlow) {
    EXPECT_FALSE(at(0s, preparing, {.unprepared = 9}).is_prepared());
    EXPECT_FALSE(at(9s, preparing, {.slow = 1}).is_prepared());
    EXPECT_EQ(quiet.next_update(), Instant() + 12s);
    EXPECT_TRUE(at(10s, preparing, {}).is_prepared());
    EXPECT_FALSE(at(11s, preparing, {.slow = 1}).is_prepared());
}

TEST_F(QuietTest, SessionsAreReleasedWhileATransactionIsSlowButNotBeyondTheDrain) {
    at(0s, preparing, {});
    EXPECT_FALSE(at(0s, stopping, {}).is_released());
    EXPECT_TRUE(at(100ms, stopping, {.slow = 1}).is_released());
    EXPECT_FALSE(at(1s, stopping, {}).is_released());
    EXPECT_TRUE(at(1100ms, stopping, {.slow = 1}).is_released());
    EXPECT_FALSE(at(3s, stopping, {.slow = 1}).is_released());
}

TEST_F(QuietTest, AStopWithoutAPreparationReleasesNobody) {
    EXPECT_FALSE(at(0s, stopping, {.slow = 1}).is_released());
}

TEST_F(QuietTest, FrequentSlowTransactionsAreWaitedFor) {
    at(0s, preparing, {.slow = 2});
    EXPECT_TRUE(at(3s, preparing, {.slow = 2}).is_prepared());
    EXPECT_FALSE(at(4s, stopping, {.slow = 2}).is_released());
    at(8s, none, {});
    at(9s, preparing, {});
    EXPECT_TRUE(at(10s, stopping, {.slow = 1}).is_released()) << "the next stop starts afresh";
}

}  // namespace
}  // namespace pgherd::gateway
