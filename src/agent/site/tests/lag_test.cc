#include "agent/site/lag.h"

#include <gtest/gtest.h>

namespace pgherd::site {
namespace {

using namespace std::chrono_literals;

constexpr Instant kBegin(1000s);

TEST(Lag, IsZeroBehindAnIdlePrimary) {
    Lag lag;
    lag.primary_is_at({100}, kBegin);
    lag.replica_is_at({100});
    EXPECT_EQ(lag.at(kBegin + 2s, true, 1h), 0s);
}

TEST(Lag, IsTheAgeOfTheOldestPositionThatIsMissing) {
    Lag lag;
    for (const std::uint64_t second : {0, 10, 20})
        lag.primary_is_at({100 + second}, kBegin + std::chrono::seconds(second));
    lag.replica_is_at({105});
    EXPECT_EQ(lag.at(kBegin + 21s, true, 1h), 11s);
    lag.replica_is_at({110});
    EXPECT_EQ(lag.at(kBegin + 21s, true, 1h), 1s);
}

TEST(Lag, GrowsWithoutContactUnlessCommitsStillArrive) {
    Lag lag;
    lag.primary_is_at({100}, kBegin);
    lag.replica_is_at({100});
    EXPECT_EQ(lag.at(kBegin + 5min, false, 1h), 5min);
    EXPECT_EQ(lag.at(kBegin + 5min, false, 20s), 20s);
}

TEST(Lag, DoesNotBeginAnewWithTheAgent) {
    Lag lag;
    lag.primary_is_at({100}, kBegin);
    lag.replica_is_at({50});
    EXPECT_EQ(lag.at(kBegin + 1s, true, 1h), 1h);
}

TEST(Lag, ForgetsPositionsThatARestoreHasUndone) {
    Lag lag;
    lag.primary_is_at({900}, kBegin);
    lag.primary_is_at({100}, kBegin + 10s);
    lag.replica_is_at({100});
    EXPECT_EQ(lag.at(kBegin + 11s, true, 1h), 0s);
}

}  // namespace
}  // namespace pgherd::site
