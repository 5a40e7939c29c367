// Members as GET /cluster shows them, and whether a rollout counts them as well.
#include "platform/rollout/strength.h"

#include <gtest/gtest.h>

namespace pgherd::rollout {
namespace {

TEST(Strength, ALeaderIsWellWhileItsServerRuns) {
    EXPECT_TRUE(is_well({.role = "leader", .state = "running"}));
    for (const char* state : {"running", "streaming", "in archive recovery"})
        EXPECT_TRUE(is_well({.role = "standby_leader", .state = state})) << state;
    for (const char* role : {"leader", "standby_leader"})
        for (const char* state : {"starting", "stopped", "restarting", ""})
            EXPECT_FALSE(is_well({.role = role, .state = state})) << role << " " << state;
}

TEST(Strength, AStandbyIsWellWhileItStreamsCloseToTheLeader) {
    EXPECT_TRUE(is_well({.role = "replica", .state = "streaming", .lag = 4096}));
    EXPECT_FALSE(is_well({.role = "replica", .state = "streaming", .lag = 1 << 24}));
    EXPECT_FALSE(is_well({.role = "replica", .state = "streaming"}));
    for (const char* state : {"running", "in archive recovery"})
        EXPECT_FALSE(is_well({.role = "replica", .state = state, .lag = 0})) << state;
}

}  // namespace
}  // namespace pgherd::rollout
