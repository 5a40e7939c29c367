// Which replication slots a member keeps, and where.
#include "agent/ha/slots.h"

#include <gtest/gtest.h>

namespace pgherd::ha {
namespace {

using Slots = std::map<std::string, Lsn>;

class WantedSlots : public ::testing::Test {
  protected:
    WantedSlots() {
        for (const char* name : {"a", "b", "c"}) cluster_.members[MemberName(name)].name = MemberName(name);
        cluster_.status.optime = Lsn{0x9000};
    }
    Member& member(const char* name) { return cluster_.members[MemberName(name)]; }
    Slots on(const char* self, bool leads) {
        return wanted_slots({.self = MemberName(self),
                             .leads = leads,
                             .may_lead = member(self).tags.may_lead(),
                             .cluster = &cluster_,
                             .config = &config_,
                             .positions = cluster_.status.slots,
                             .last_seen = last_seen_,
                             .now = Instant(std::chrono::hours(1)),
                             .reached = reached_});
    }

    ClusterView cluster_;
    DynamicConfig config_;
    std::map<std::string, Instant> last_seen_;
    std::map<MemberName, Lsn> reached_;
};

TEST_F(WantedSlots, APrimaryKeepsOneForEveryOtherMember) {
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}}));
}

TEST_F(WantedSlots, AStandbyKeepsTheOthersWhereTheLeaderHasPublishedThem) {
    EXPECT_EQ(on("b", false), Slots());
    cluster_.status.slots["c"] = Lsn{0x5000};
    EXPECT_EQ(on("b", false), (Slots{{"c", Lsn{0x5000}}}));
    member("b").tags.nofailover = true;
    EXPECT_EQ(on("b", false), Slots()) << "it will never lead";
}

TEST_F(WantedSlots, AStandbyKeepsItsCopiesWhileTheStoreHasLostThePositions) {
    cluster_.status = {};
    EXPECT_EQ(on("b", false), (Slots{{"a", Lsn{}}, {"c", Lsn{}}}));
}

// The leader knows nothing of that slot, and the member could never stream without.
TEST_F(WantedSlots, AStandbyKeepsOneForWhoeverStreamsFromIt) {
    member("c").tags.replicatefrom = MemberName("b");
    EXPECT_EQ(on("b", false), (Slots{{"c", Lsn{}}}));
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}}));
    member("b").tags.nofailover = true;
    EXPECT_EQ(on("b", false), (Slots{{"c", Lsn{}}}));
}

TEST_F(WantedSlots, AMemberWhoseSourceIsGoneStreamsFromTheLeader) {
    member("c").tags.replicatefrom = MemberName("nobody");
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}}));
}

TEST_F(WantedSlots, AMemberThatLeftKeepsItsSlotForAWhile) {
    cluster_.members.erase(MemberName("c"));
    last_seen_["c"] = Instant(std::chrono::hours(1)) - config_.member_slots_ttl + std::chrono::seconds(1);
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}}));
    last_seen_["c"] = Instant(std::chrono::hours(1)) - config_.member_slots_ttl;
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}}));
}

// Whoever leads next keeps what the present leader keeps, though it may never have seen that member.
TEST_F(WantedSlots, WhatTheLeaderRetainsIsKeptByOthersToo) {
    cluster_.status.retain_slots = {"b", "left"};
    cluster_.status.slots["left"] = Lsn{0x4000};
    SlotInput input{.self = MemberName("b"),
                    .cluster = &cluster_,
                    .config = &config_,
                    .last_seen = {},
                    .now = Instant(std::chrono::hours(1))};
    note_slots(last_seen_, input);
    EXPECT_EQ(on("b", false), (Slots{{"left", Lsn{0x4000}}}));
    EXPECT_EQ(on("b", true), (Slots{{"a", Lsn{}}, {"c", Lsn{}}, {"left", Lsn{}}}));
    input.last_seen = last_seen_;
    EXPECT_EQ(retained_slots(input), (std::vector<std::string>{"a", "b", "c", "left"}));
    config_.slots["left"] = {};
    EXPECT_EQ(retained_slots(input), (std::vector<std::string>{"a", "b", "c"}));
}

TEST_F(WantedSlots, ALeaderWhoseAgentRestartsKeepsWhatItHasRetained) {
    cluster_.status.retain_slots = {"b", "left"};
    SlotInput input{.self = MemberName("a"),
                    .leads = true,
                    .cluster = &cluster_,
                    .config = &config_,
                    .now = Instant(std::chrono::hours(1)),
                    .agent_is_new = true};
    note_slots(last_seen_, input);
    EXPECT_TRUE(last_seen_.contains("left"));
    input.agent_is_new = false;
    input.now += config_.member_slots_ttl;
    note_slots(last_seen_, input);
    EXPECT_FALSE(last_seen_.contains("left"));
}

TEST_F(WantedSlots, AMemberWithoutARecordIsRetainedWhileItStreams) {
    const Instant now(std::chrono::hours(1));
    last_seen_["left"] = now - config_.member_slots_ttl;
    note_slots(last_seen_, {.self = MemberName("a"),
                            .leads = true,
                            .cluster = &cluster_,
                            .config = &config_,
                            .now = now,
                            .in_use = {"left", "of_a_backup"}});
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}, {"left", Lsn{}}}));
}

TEST_F(WantedSlots, AMemberThatWasForgottenGetsNoneWhenTheTimeIsRaised) {
    const Instant now(std::chrono::hours(1));
    last_seen_["left"] = now - std::chrono::seconds(1);
    const Duration usual = std::exchange(config_.member_slots_ttl, Duration{});
    note_slots(
        last_seen_,
        {.self = MemberName("a"), .leads = true, .cluster = &cluster_, .config = &config_, .now = now});
    config_.member_slots_ttl = usual;
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}}));
}

TEST_F(WantedSlots, ARemovedMemberHasOneOnlyWhileItIsStillThere) {
    const Instant now(std::chrono::hours(1));
    last_seen_ = {{"old_1", now}, {"down", now}};
    config_.removed_members = {"old-1", "c"};
    note_slots(
        last_seen_,
        {.self = MemberName("a"), .leads = true, .cluster = &cluster_, .config = &config_, .now = now});
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{}}, {"down", Lsn{}}}));
}

// Nobody streams with this slot of the leader, so it moves with what the member has reached.
TEST_F(WantedSlots, TheLeaderAdvancesTheSlotOfAMemberThatStreamsFromAnotherOne) {
    member("c").tags.replicatefrom = MemberName("b");
    member("c").xlog_location = Lsn{0x6000};
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{0x6000}}}));
    config_.member_slots_ttl = {};
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}}));
}

TEST_F(WantedSlots, WithoutTheStoreTheSlotOfACascadingStandbyFollowsItsConfirmations) {
    member("c").tags.replicatefrom = MemberName("b");
    member("c").xlog_location = Lsn{0x6000};
    reached_[MemberName("c")] = Lsn{0x9000};
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}, {"c", Lsn{0x9000}}}));
}

TEST_F(WantedSlots, WhoDoesNotStreamNeedsNone) {
    member("c").tags.nostream = true;
    EXPECT_EQ(on("a", true), (Slots{{"b", Lsn{}}}));
    config_.use_slots = false;
    EXPECT_EQ(on("a", true), Slots());
}

TEST_F(WantedSlots, NamesAreThoseThatPatroniMakes) {
    EXPECT_EQ(slot_name(MemberName("Node-1.example")), "node_1_example");
    EXPECT_EQ(slot_name(MemberName("A@b")), "au0064b");
    EXPECT_EQ(slot_name(MemberName("\xc3\xa4")), "u0228");
    EXPECT_EQ(slot_name(MemberName("\xf0\x9f\x90\x98")), "u128024");
    EXPECT_EQ(slot_name(MemberName("\xff")), "u0255");
    EXPECT_EQ(slot_name(MemberName(std::string(70, 'a'))), std::string(63, 'a'));
}

// "a" leads, and the others stream from it.
class LogicalSlots : public ::testing::Test {
  protected:
    using Names = std::vector<std::string>;

    LogicalSlots() {
        cluster_.leader.emplace().name = MemberName("a");
        primary_.position = Lsn{0x9000000};
        for (const char* name : {"a", "b", "c"}) {
            member(name).name = MemberName(name);
            member(name).state = MemberState::running;
            if (cluster_.led_by(MemberName(name))) continue;
            member(name).replication_state = "streaming";
            SlotState& slot = primary_.slots.emplace_back();
            slot.name = name;
            slot.active = true;
            slot.restart_lsn = primary_.position;
        }
    }
    Member& member(const char* name) { return cluster_.members[MemberName(name)]; }
    SlotState& slot(const char* name) { return *std::ranges::find(primary_.slots, name, &SlotState::name); }
    void synchronous(const Names& names) {
        config_.synchronous_mode = SynchronousMode::on;
        cluster_.sync.standbys.clear();
        for (const std::string& name : names) cluster_.sync.standbys.emplace_back(name);
    }
    Names awaited(const Names& before = {}) { return awaited_slots(cluster_, config_, primary_, before); }
    CopyTurn turn(const char* self, int waited) {
        return copy_turn(MemberName(self), cluster_, config_, std::chrono::seconds(waited));
    }

    ClusterView cluster_;
    DynamicConfig config_;
    PostgresState primary_;
};

TEST_F(LogicalSlots, ConsumersWaitForTheStandbysThatStreamAndMayLead) {
    EXPECT_EQ(awaited(), (Names{"b", "c"}));
    member("b").tags.nofailover = true;
    EXPECT_EQ(awaited(), Names{"c"});
    slot("c").active = false;
    EXPECT_EQ(awaited({"c"}), Names());
}

TEST_F(LogicalSlots, ConsumersDoNotBeginToWaitForAStandbyThatIsFarBehind) {
    slot("c").restart_lsn = Lsn{0x1000000};
    EXPECT_EQ(awaited({"b"}), Names{"b"});
    EXPECT_EQ(awaited({"b", "c"}), (Names{"b", "c"}));
}

TEST_F(LogicalSlots, ConsumersWaitForAStandbyThatIsGoneOnlyWhileCommitsDo) {
    synchronous({"b", "c"});
    slot("b").active = false;
    EXPECT_EQ(awaited(), Names{"c"});
    synchronous({"b"});
    EXPECT_EQ(awaited(), Names{"b"});
}

TEST_F(LogicalSlots, StandbysRestartForCopiesOneAfterTheOther) {
    EXPECT_EQ(turn("b", 0), CopyTurn::now);
    EXPECT_EQ(turn("c", 0), CopyTurn::later);
    member("b").state = MemberState::restarting;
    EXPECT_EQ(turn("c", 10), CopyTurn::later);
    EXPECT_EQ(turn("c", 60), CopyTurn::now) << "b does not come back";
    member("b").state = MemberState::running;
    EXPECT_EQ(turn("c", 10), CopyTurn::now);
}

TEST_F(LogicalSlots, ASynchronousStandbyIsReplacedBeforeItRestarts) {
    synchronous({"b"});
    EXPECT_EQ(turn("b", 10), CopyTurn::when_not_synchronous);
    member("b").tags.nosync = true;
    EXPECT_EQ(turn("c", 10), CopyTurn::later) << "it is about to replace b";
    synchronous({"c"});
    EXPECT_EQ(turn("b", 10), CopyTurn::now);
}

TEST_F(LogicalSlots, TheOnlyStandbyOfAStrictClusterIsLeftToAnAdministrator) {
    synchronous({"b"});
    config_.synchronous_mode_strict = true;
    EXPECT_EQ(turn("b", 10), CopyTurn::when_not_synchronous);
    cluster_.members.erase(MemberName("c"));
    EXPECT_EQ(turn("b", 10), CopyTurn::by_hand);
}

}  // namespace
}  // namespace pgherd::ha
