// Members that leave for good take no commit with them, and leave no trace that others would wait for.
#include "platform/local/leaving.h"

#include <map>

#include <gtest/gtest.h>

#include "cluster/patroni/records.h"

namespace pgherd::local {
namespace {

using Texts = std::map<std::string, std::string>;

ClusterView stored(const Texts& records) {
    std::map<std::string, StoredRecord> all;
    for (const auto& [key, value] : records) all[key] = {value, Revision(1), {}};
    return parse_cluster(Revision(1), all);
}

// The new records by key; "deleted" for those that go.
Texts after_leaving(const Texts& records, const Leaving& leaving) {
    const auto swaps = forgetting(stored(records), leaving);
    if (!swaps) return {{"error", swaps.error().message}};
    Texts written;
    for (const Swap& swap : *swaps) written[swap.key] = swap.value.value_or("deleted");
    return written;
}

Handover with_leader_c(const std::string& synchronous, const Leaving& leaving) {
    const std::string standby = R"({"state":"running","role":"replica","replication_state":"streaming"})";
    const ClusterView cluster = stored({{"leader", "c"},
                                        {"config", R"({"synchronous_mode":true})"},
                                        {"sync", R"({"leader":"c","sync_standby":")" + synchronous + "\"}"},
                                        {"members/a", standby},
                                        {"members/b", standby},
                                        {"members/c", R"({"state":"running","role":"primary"})"}});
    return next_handover(cluster, describe_members({.members = {{"a"}, {"b"}, {"c"}}}, cluster, {}), leaving);
}

TEST(Leaving, ALeaderThatLeavesSwitchesOverToASynchronousStandbyThatStays) {
    const Handover next = with_leader_c("b", {"c"});
    EXPECT_FALSE(next.missing.empty());
    EXPECT_EQ(next.request.value_or(FailoverRequest{}).candidate, MemberName("b"));
    EXPECT_EQ(with_leader_c("b", {"b"}).missing, "");
}

TEST(Leaving, ALeaderThatLeavesPassesOverAStandbyThatMayNotBePromoted) {
    const ClusterView cluster = stored(
        {{"leader", "c"},
         {"members/a",
          R"({"state":"running","role":"replica","replication_state":"streaming","tags":{"nofailover":true}})"},
         {"members/b", R"({"state":"running","role":"replica","replication_state":"streaming"})"},
         {"members/c", R"({"state":"running","role":"primary"})"}});
    const Handover next =
        next_handover(cluster, describe_members({.members = {{"a"}, {"b"}, {"c"}}}, cluster, {}), {"c"});
    EXPECT_EQ(next.request.value_or(FailoverRequest{}).candidate, MemberName("b"));
}

TEST(Leaving, ASynchronousStandbyThatLeavesMakesRoomFirst) {
    const Handover next = with_leader_c("b", {"b", "c"});
    EXPECT_FALSE(next.request);
    EXPECT_EQ(next.to_stop, Leaving{"b"});
}

TEST(Leaving, NobodyLeavesDuringAMajorUpgrade) {
    ClusterView cluster = stored({{"leader", "a"}, {"members/a", R"({"state":"running","role":"primary"})"}});
    const auto members = describe_members({.members = {{"a"}, {"b"}}}, cluster, {});
    EXPECT_EQ(next_handover(cluster, members, {"b"}).missing, "");
    cluster.upgrade = {.phase = UpgradePhase::open};
    EXPECT_EQ(next_handover(cluster, members, {"b"}).missing, "a major upgrade is in progress");
}

TEST(Leaving, TheLastLeaderIsNeverForgotten) {
    EXPECT_TRUE(after_leaving({{"sync", R"({"leader":"c","sync_standby":"a"})"}}, {"c"}).contains("error"));
    const std::string claim = write_timeline({.timeline = Timeline{2}, .member = MemberName("c")});
    EXPECT_TRUE(after_leaving({{"timeline", claim}}, {"c"}).contains("error"));
}

TEST(Leaving, VotersThatMayLackACommitDoNotElectAlone) {
    const Texts two{{"sync", R"({"leader":"a","quorum":1,"sync_standby":"b,c"})"}};
    const SyncRecord alone = stored(after_leaving(two, {"c"})).sync;
    EXPECT_EQ(alone.leader, MemberName("a"));
    EXPECT_TRUE(alone.standbys.empty());
    const Texts three{{"sync", R"({"leader":"a","quorum":1,"sync_standby":"b,c,d"})"}};
    const SyncRecord both = stored(after_leaving(three, {"d"})).sync;
    EXPECT_EQ(both.standbys.size(), 2U);
    EXPECT_EQ(both.quorum, 1);
}

TEST(Leaving, NoRecordNamesAMemberThatHasLeft) {
    const Texts records{{"members/x-3", R"({"state":"running"})"},
                        {"failover", R"({"leader":"a","member":"x-3"})"},
                        {"failsafe", R"({"a":"http://a","x-3":"http://x"})"},
                        {"status", R"({"optime":1,"slots":{"a":1,"x_3":1},"retain_slots":["a","x_3"]})"}};
    const Texts written = after_leaving(records, {"x-3"});
    EXPECT_EQ(written.size(), records.size());
    for (const auto& [key, value] : written)
        EXPECT_FALSE(value.contains("x-3") || value.contains("x_3")) << key;
    EXPECT_TRUE(after_leaving(records, {"y"}).empty());
}

}  // namespace
}  // namespace pgherd::local
