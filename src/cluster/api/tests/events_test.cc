#include "cluster/api/events.h"

#include <gtest/gtest.h>

namespace pgherd::api {
namespace {

ClusterSnapshot two_members() {
    ClusterSnapshot snapshot;
    apply_event(snapshot, "cluster", R"({"cluster": {"leader": "a", "primary": "a", "members": [
        {"name": "a", "role": "leader", "state": "running"},
        {"name": "c", "role": "replica", "state": "streaming", "lag": 7}]}})");
    return snapshot;
}

TEST(Events, KeepTheMembersSortedByName) {
    ClusterSnapshot snapshot = two_members();
    apply_event(snapshot, "member", R"({"member": {"name": "b", "state": "starting"}})");
    apply_event(snapshot, "member_gone", R"({"member_gone": "a"})");
    ASSERT_EQ(snapshot.members.size(), 2U);
    EXPECT_EQ(snapshot.members[0].name, "b");
    EXPECT_EQ(snapshot.members[1].name, "c");
}

TEST(Events, AboutAMemberKeepItsPositions) {
    ClusterSnapshot snapshot = two_members();
    apply_event(snapshot, "member",
                R"({"member": {"name": "c", "role": "sync_standby", "state": "streaming"}})");
    EXPECT_TRUE(snapshot.members[1].synchronous());
    EXPECT_EQ(snapshot.members[1].positions.furthest.lag, 7U);
    EXPECT_EQ(apply_event(snapshot, "positions", R"({"positions": {"c": {"lag": 0}}})"), Change::positions);
    EXPECT_EQ(snapshot.members[1].positions.furthest.lag, 0U);
}

TEST(Events, ReplaceOnlyTheirOwnKey) {
    ClusterSnapshot snapshot = two_members();
    EXPECT_EQ(apply_event(snapshot, "primary", R"({"primary": null})"), Change::other);
    EXPECT_FALSE(snapshot.primary);
    EXPECT_EQ(snapshot.lock_holder, "a");
    EXPECT_EQ(snapshot.members.size(), 2U);
}

TEST(Events, ShowAPauseThroughTheConfiguration) {
    ClusterSnapshot snapshot = two_members();
    EXPECT_EQ(apply_event(snapshot, "config", R"({"config": {"pause": true}})"), Change::config);
    EXPECT_TRUE(snapshot.pause);
    apply_event(snapshot, "config", R"({"config": {}})");
    EXPECT_FALSE(snapshot.pause);
}

TEST(Events, ThatCannotBeReadChangeNothing) {
    ClusterSnapshot snapshot = two_members();
    EXPECT_EQ(apply_event(snapshot, "cluster", R"({"cluster": {"members": [)"), Change::none);
    EXPECT_EQ(write_json(snapshot), write_json(two_members()));
}

}  // namespace
}  // namespace pgherd::api
