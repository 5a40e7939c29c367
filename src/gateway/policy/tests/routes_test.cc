#include "gateway/policy/routes.h"

#include <gtest/gtest.h>

#include "cluster/patroni/site_state.h"

namespace pgherd::gateway {
namespace {

using namespace std::chrono_literals;

constexpr bool kReadOnly = true, kWritable = false;

struct RoutesTest : ::testing::Test {
    RoutesTest() {
        for (const char* name : {"a", "b", "c"}) cluster.members.push_back({.name = name, .host = name});
        lead("a");
    }
    void lead(const std::string& name) {
        cluster.lock_holder = cluster.primary = name;
        for (api::ClusterMember& member : cluster.members) {
            member.state = member.name == name ? "running" : "streaming";
            member.positions.replayed.lag = 0;
        }
    }
    const Routes& at(Duration time) {
        router.update(cluster, wish, Instant() + time);
        return router.routes();
    }

    api::ClusterSnapshot cluster;
    GatewayWish wish;
    Router router;
};

TEST_F(RoutesTest, SessionsLeaveAPrimaryThatHandsOverAndAreAbandonedOnceAnotherLeads) {
    cluster.handing_over = "a";
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kWritable), Order::leave);
    EXPECT_TRUE(at(0s).targets(Port::primary).empty());
    EXPECT_EQ(router.next_update(), Instant() + wish.drain);
    EXPECT_FALSE(router.has_drained("a"));
    at(wish.drain);
    EXPECT_TRUE(router.has_drained("a"));
    lead("b");
    EXPECT_EQ(at(4s).order_for(Port::primary, "a", kWritable), Order::abandon);
    EXPECT_EQ(at(4s).targets(Port::primary).at(0).member, "b");
}

TEST_F(RoutesTest, SessionsMoveFromAFormerStandbyLeaderUntilItIsGoneOrTheClusterIsPromoted) {
    lead("b");
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kReadOnly), Order::abandon);
    cluster.members[1].role = api::ListedRole::standby_leader;
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kReadOnly), Order::rebalance);
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kWritable), Order::abandon);
    cluster.members.erase(cluster.members.begin());
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kReadOnly), Order::abandon);
}

TEST_F(RoutesTest, ReadersGoToTheOnlyMemberOfASiteThatWaitsForTheOther) {
    cluster.members.resize(1);
    cluster.primary.reset();
    write_site_state(
        cluster.config,
        SiteState{.link = "link", .name = "paris", .other = "lyon", .term = {.primary = "paris"}}, {});
    EXPECT_EQ(at(0s).targets(Port::readers).size(), 1U);
    EXPECT_TRUE(at(0s).targets(Port::primary).empty());
}

TEST_F(RoutesTest, SessionsStayWhileNobodyHoldsTheLock) {
    cluster.lock_holder = cluster.primary = std::nullopt;
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kWritable), Order::stay);
    EXPECT_TRUE(at(0s).targets(Port::primary).empty());
}

TEST_F(RoutesTest, AStopThatNeverHappensHoldsClientsOnlyDuringAnUpgrade) {
    cluster.handing_over = "a";
    at(0s);
    EXPECT_EQ(at(1min).order_for(Port::primary, "a", kWritable), Order::stay);
    cluster.upgrading = true;
    EXPECT_EQ(at(2min).order_for(Port::primary, "a", kWritable), Order::leave);
    EXPECT_EQ(at(1h).order_for(Port::readers, "b", kReadOnly), Order::leave);
}

TEST_F(RoutesTest, WritersPrepareForTheSuccessorAndReadersLeaveIt) {
    cluster.members[0].role = api::ListedRole::leader;
    cluster.members[0].preparing = true;
    cluster.members[0].successor = "b";
    EXPECT_EQ(at(0s).order_for(Port::primary, "a", kWritable), Order::prepare);
    EXPECT_EQ(at(0s).successor.value().member, "b");
    EXPECT_EQ(at(0s).order_for(Port::readers, "b", kReadOnly), Order::rebalance);
    cluster.members[0].dry_run = true;
    EXPECT_EQ(at(0s).order_for(Port::readers, "b", kReadOnly), Order::stay);
    cluster.members[0].preparing = cluster.members[0].dry_run = false;
    cluster.handing_over = "a";
    EXPECT_EQ(at(1s).order_for(Port::primary, "a", kWritable), Order::leave);
    router.update(cluster, wish, Instant() + 2s, {Instant::max(), {.slow = 1}});
    EXPECT_EQ(router.routes().order_for(Port::primary, "a", kWritable), Order::prepare);
    EXPECT_TRUE(router.routes().has_primary());
}

TEST_F(RoutesTest, TheGatewayIsCutOffIfOnlyItCannotReachThePrimary) {
    const auto cut_off_after = [&](Duration time) {
        router.update(cluster, wish, Instant() + time, {Instant(), {}});
        return router.routes().cut_off;
    };
    EXPECT_FALSE(cut_off_after(7s));
    EXPECT_EQ(router.next_update(), Instant() + 8s);
    EXPECT_TRUE(cut_off_after(8s));
    for (api::ClusterMember& member : cluster.members) member.state = "running";
    EXPECT_FALSE(cut_off_after(20s)) << "logins wait for the failover";
    cluster.stale = true;
    EXPECT_TRUE(cut_off_after(20s));
}

TEST_F(RoutesTest, ReadersLeaveAStandbyThatLagsAndReturnAtHalfTheLimit) {
    const auto order_at_lag = [&](std::int64_t lag) {
        cluster.members[1].positions.replayed.lag = static_cast<std::uint64_t>(lag);
        return at(0s).order_for(Port::readers, "b", kReadOnly);
    };
    EXPECT_EQ(order_at_lag(0), Order::stay);
    EXPECT_EQ(order_at_lag(wish.max_lag), Order::stay);
    EXPECT_EQ(order_at_lag(wish.max_lag + 1), Order::rebalance);
    EXPECT_EQ(order_at_lag(wish.max_lag), Order::rebalance);
    EXPECT_EQ(order_at_lag(wish.max_lag / 2), Order::stay);
}

TEST_F(RoutesTest, ReadersUseThePrimaryOnlyWithoutAFitStandby) {
    EXPECT_EQ(at(0s).order_for(Port::readers, "a", kWritable), Order::rebalance);
    cluster.members[1].stopping = true;
    cluster.members[2].tags.noloadbalance = true;
    EXPECT_EQ(at(0s).targets(Port::readers).at(0).member, "a");
}

}  // namespace
}  // namespace pgherd::gateway
