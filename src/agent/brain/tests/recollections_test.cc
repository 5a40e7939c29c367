#include "agent/brain/recollections.h"

#include <gtest/gtest.h>

namespace pgherd::agent {
namespace {

struct Recollections : testing::Test {
    Recollections() {
        view.revision = Revision(50);
        view.initialize = SystemId(7);
        view.config.emplace().synchronous_mode = SynchronousMode::quorum;
        view.config_revision = Revision(10);
        view.leader = LeaderRecord{MemberName("b"), Revision(20), {}};
        view.sync = {.leader = MemberName("b"), .standbys = {MemberName("a")}, .modified = Revision(30)};
        view.claim = {.timeline = Timeline{2}, .member = MemberName("b"), .modified = Revision(25)};
        see();
    }
    KeptRecollection started() {
        return {disk, [this](const std::string& text) {
                    disk = text;
                    ++writes;
                }};
    }
    void see() { started().set(recall(started().value(), view, "shop")); }
    bool outdated_by(void (*change)(ClusterView&)) {
        ClusterView changed = view;
        change(changed);
        return outdates(started().value(), changed);
    }

    ClusterView view;
    std::string disk;
    int writes = 0;
};

TEST_F(Recollections, AreWrittenOnlyWhenTheyChange) {
    view.revision = Revision(51);
    see();
    EXPECT_EQ(writes, 1);
}

TEST_F(Recollections, OutliveTheAgentAndTellWhatTheStoreHasLost) {
    EXPECT_TRUE(outdated_by([](ClusterView& v) { v = {}; }));
    EXPECT_TRUE(outdated_by([](ClusterView& v) { v.sync = {}; }));
    EXPECT_TRUE(outdated_by([](ClusterView& v) { v.claim = {}; }));
    EXPECT_TRUE(outdated_by([](ClusterView& v) { v.leader = {MemberName("a"), Revision(19), {}}; }));
    EXPECT_TRUE(outdated_by([](ClusterView& v) {
        v.config->document["pause"] = true;
        v.config_revision = Revision(9);
    }));
}

TEST_F(Recollections, DoNotDoubtWhatHappensEveryDay) {
    EXPECT_FALSE(outdated_by([](ClusterView& v) { v.leader.reset(); }));
    EXPECT_FALSE(outdated_by([](ClusterView& v) { v.sync = {.modified = Revision(31)}; }));
    EXPECT_FALSE(outdated_by([](ClusterView& v) { v.sync.modified = Revision(29); }));
    EXPECT_FALSE(outdated_by([](ClusterView& v) {
        v.sync = {};
        v.config->synchronous_mode = SynchronousMode::off;
    })) << "Patroni deletes the record";
}

TEST_F(Recollections, OfALaterEraCountMoreThanHigherRevisions) {
    const ClusterView snapshot = view;
    const Recollection earlier = started().value();
    view.era.number = 2;
    view.sync = {.leader = MemberName("a"), .modified = Revision(3)};
    EXPECT_FALSE(outdates(earlier, view));
    see();
    EXPECT_TRUE(outdates(started().value(), snapshot));
    EXPECT_EQ(newest_of(earlier, started().value()).sync.leader, MemberName("a"));
}

TEST_F(Recollections, OfOneLeadershipNameTheSlotsOfBoth) {
    view.status.retain_slots = {"a", "b"};
    see();
    const Recollection earlier = started().value();
    view.status.retain_slots = {"b", "c"};
    see();
    EXPECT_EQ(newest_of(earlier, started().value()).retain_slots, (std::vector<std::string>{"a", "b", "c"}));
}

TEST_F(Recollections, ForgetAMemberOnlyWhileALeaderRunsWithoutIt) {
    view.members[MemberName("c")].api_url = "http://c";
    see();
    view.members.clear();
    see();
    EXPECT_EQ(started().value().members.at(MemberName("c")), "http://c");
    view.members[MemberName("b")].state = MemberState::running;
    see();
    EXPECT_FALSE(started().value().members.contains(MemberName("c")));
}

TEST_F(Recollections, KeepTheNamesOfAnOlderFileUntilTheRecordIsBackOrNeedless) {
    disk = "my shop 7\na\nc\n";
    EXPECT_EQ(started().value().scope, "my shop");
    EXPECT_TRUE(outdates(started().value(), ClusterView{}));
    view.sync = {};
    see();
    EXPECT_TRUE(started().value().names_only);
    EXPECT_EQ(started().value().members,
              (std::map<MemberName, std::string>{{MemberName("a"), ""}, {MemberName("c"), ""}}));
    view.config->synchronous_mode = SynchronousMode::off;
    see();
    EXPECT_FALSE(started().value().names_only);
}

}  // namespace
}  // namespace pgherd::agent
