#include "agent/brain/position_pace.h"

#include <gtest/gtest.h>

namespace pgherd::agent {
namespace {

TEST(PositionPace, AdmitsSteadySmallMovesOnceAMinuteAndTheirEndAtOnce) {
    PositionPace pace;
    Instant now;
    Lsn position;
    const auto writes_in_an_hour = [&] {
        int writes = 0;
        for (int look = 0; look < 1800; ++look) {
            position.value += 100;
            writes += pace.admits(position, now += std::chrono::seconds(2)) ? 1 : 0;
        }
        return writes;
    };
    EXPECT_EQ(writes_in_an_hour(), 89);
    EXPECT_EQ(writes_in_an_hour(), 60);
    EXPECT_TRUE(pace.admits(position, now));
}

}  // namespace
}  // namespace pgherd::agent
