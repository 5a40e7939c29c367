// The tags that a delay implies, and what the health checks say of a delayed standby.
#include "agent/brain/delayed_standby.h"

#include <gtest/gtest.h>

#include "rest_state.h"

namespace pgherd::agent {
namespace {

class DelayedStandbyTest : public ::testing::Test {
  protected:
    DelayedStandbyTest() { pg.apply_delay = "1h"; }

    std::string tags() {
        delay.see(api.state);
        return to_text(api.state.config.tags.all);
    }

    static constexpr const char* kOnlyTheDelay = R"({"recovery_min_apply_delay":"1h"})";
    Api api{replica()};
    PostgresState& pg = api.state.seen.pg;
    DelayedStandby delay;
};

TEST_F(DelayedStandbyTest, IsKeptFromEveryRoleUntilTheDelayIsRemoved) {
    delay.configure({.clonefrom = true, .all = {{"clonefrom", true}}});
    EXPECT_EQ(tags(),
              R"({"recovery_min_apply_delay":"1h","nofailover":true,"nosync":true,"noloadbalance":true})");
    EXPECT_EQ(api.status("/replica"), 503);
    pg.apply_delay = "0";
    EXPECT_EQ(tags(), R"({"clonefrom":true})");
    EXPECT_EQ(api.status("/replica"), 200);
}

TEST_F(DelayedStandbyTest, IsKnownFromItsFileWhilePostgresIsDown) {
    pg = {};
    api.state.config.postgres.recovery_conf["recovery_min_apply_delay"] = "5000";
    EXPECT_TRUE(tags().contains("nofailover"));
}

TEST_F(DelayedStandbyTest, HasTheRolesThatItsFileAsksFor) {
    api.state.config.document["tags"] = JsonObject{{"noloadbalance", false}, {"failover_priority", 1}};
    delay.configure({.failover_priority = 1});
    EXPECT_EQ(tags(), R"({"recovery_min_apply_delay":"1h","nosync":true})");
}

TEST_F(DelayedStandbyTest, ADelayOfTheWholeClusterImpliesNothing) {
    api.state.seen.config.parameters["recovery_min_apply_delay"] = "3600000";
    EXPECT_EQ(tags(), kOnlyTheDelay);
}

TEST_F(DelayedStandbyTest, NorDoesOneThatTheLastLeaderHadToo) {
    ClusterView view = three_members();
    view.members[MemberName("c1")].tags.all["recovery_min_apply_delay"] = "60min";
    show(api.state, view);
    EXPECT_EQ(tags(), kOnlyTheDelay);
    view.leader.reset();
    view.members.erase(MemberName("c1"));
    show(api.state, view);
    EXPECT_EQ(tags(), kOnlyTheDelay);
    api.state.recalls.leader = api.state.config.name;
    pg.apply_delay = "2h";
    EXPECT_FALSE(tags().contains("nofailover"));
}

TEST_F(DelayedStandbyTest, IsReadyWithoutStreamingOnlyWhileItHasWalToReplay) {
    ClusterView view = three_members();
    view.status.optime = pg.received = Lsn{0x9000000};
    show(api.state, view);
    tags();
    EXPECT_EQ(api.status("/readiness"), 200);
    pg.receiver.reset();
    api.state.published.replication_state.clear();
    api.state.seen.now += std::chrono::minutes(1);
    pg.replay_held = ReplayObstacle::delay;
    tags();
    EXPECT_EQ(api.status("/readiness"), 200);
    pg.replay_held.reset();
    tags();
    EXPECT_EQ(api.status("/readiness"), 503);
}

}  // namespace
}  // namespace pgherd::agent
