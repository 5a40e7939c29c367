// What an agent makes of a store that was restored or has lost its data.
#include "agent/brain/store_mirror.h"

#include <gtest/gtest.h>

#include "agent/brain/store_trust.h"
#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

struct Mirrored : testing::Test {
    Mirrored() {
        config.scope = "shop";
        config.name = MemberName("a");
        mirror.start();
        store.show(100, 90, known);
        trust.step(SystemId(7));
    }

    const Texts known{{"initialize", "7"},
                      {"config", "{}"},
                      {"leader", "a"},
                      {"sync", R"({"leader":"a","sync_standby":"b"})"}};
    const Texts older{{"initialize", "7"},
                      {"config", "{}"},
                      {"leader", "b"},
                      {"sync", R"({"leader":"b","sync_standby":"c"})"}};
    VirtualClock clock;
    NotedLog log;
    ToldStore store;
    AgentConfig config;
    int breaks = 0;
    agent::KeptRecollection kept{"", [](const std::string&) {}};
    agent::StoreMirror mirror{store, clock, log, [] {}};
    DynamicConfig dynamic;
    agent::StoreTrust trust{config, dynamic, kept, mirror, clock, log, [this] { ++breaks; }};
};

TEST_F(Mirrored, ARestoredStoreDoesNotBringAFormerLeaderBack) {
    store.seen(fail(ErrorCode::conflict, "the store has gone back"));
    store.show(5, 4, older);
    EXPECT_EQ(breaks, 1);
    EXPECT_TRUE(mirror.view()->unlocked());
    EXPECT_EQ(mirror.view()->sync.standbys, std::vector{MemberName("b")});
    store.show(200, 199, older);
    EXPECT_TRUE(trust.doubt() && mirror.view()->unlocked()) << "also when its revision has caught up";
    trust.step(SystemId(7));
    EXPECT_EQ(kept.value().leader, MemberName("a"));
    EXPECT_EQ(store.written, std::vector<std::string>{"era"});
}

TEST_F(Mirrored, ABumpedRevisionHidesNothing) {
    store.show(5000, 4, older);
    EXPECT_TRUE(trust.doubt() && mirror.view()->unlocked());
}

TEST_F(Mirrored, TheDoubtEndsWithTheNextEra) {
    store.show(101, 1, {});
    EXPECT_TRUE(trust.doubt());
    Texts right = older;
    right["era"] = R"({"era":2,"lost":false,"system_id":"7"})";
    store.show(110, 9, right);
    EXPECT_FALSE(trust.doubt());
    EXPECT_TRUE(mirror.view()->led_by(MemberName("b")));
}

TEST_F(Mirrored, AMemberAddsTheSlotsThatAnotherDidNotRecall) {
    Texts before = known;
    before["status"] = R"({"retain_slots":["a","b","c"]})";
    store.show(101, 90, before);
    trust.step(SystemId(7));
    const auto rewritten_with = [&](std::int64_t revision, const std::string& slots) {
        store.show(revision, revision,
                   {{"era", R"({"era":1,"lost":true,"system_id":"7"})"},
                    {"status", R"({"retain_slots":)" + slots + "}"}});
        trust.step(SystemId(7));
    };
    rewritten_with(110, R"(["d","c","b","a"])");
    EXPECT_TRUE(store.written.empty());
    rewritten_with(111, R"(["a","b"])");
    EXPECT_EQ(store.written, std::vector<std::string>{"status"});
}

TEST_F(Mirrored, APatroniThatLeadsAgainIsBelieved) {
    store.show(101, 1, {});
    Texts rewritten = older;
    rewritten["members/b"] = R"({"state":"running","role":"primary","timeline":2})";
    store.show(110, 9, rewritten);
    EXPECT_FALSE(trust.doubt());
}

TEST_F(Mirrored, UpgradedDataInAnEmptyStoreIsANewCluster) {
    store.show(101, 1, {});
    trust.step(SystemId(8));
    EXPECT_FALSE(trust.doubt());
    EXPECT_TRUE(store.written.empty());
}

TEST_F(Mirrored, DataThatPgherdHasUpgradedRecallsTheSynchronousStandbys) {
    store.show(101, 1, {});
    trust.step(SystemId(8), SystemId(7));
    EXPECT_TRUE(trust.doubt());
    EXPECT_EQ(mirror.view()->initialize, SystemId(8));
    EXPECT_EQ(mirror.view()->sync.standbys, std::vector{MemberName("b")});
}

TEST_F(Mirrored, UpgradedDataOverrulesTheMarkOfOldData) {
    store.show(101, 101, {{"era", R"({"era":1,"lost":true,"system_id":"7"})"}});
    trust.step(SystemId(8), SystemId(7));
    EXPECT_TRUE(trust.doubt());
    EXPECT_EQ(store.written, std::vector<std::string>{"era"});
}

TEST_F(Mirrored, TheUpgradeRecordIsKeptWithoutItsSecretAndWrittenAgain) {
    Texts records = known;
    records["upgrade"] =
        R"({"began":"2026-01-01T00:00:00+00:00","phase":"done","secret":"sesame","former_system_ids":["6"]})";
    store.show(101, 90, records);
    trust.step(SystemId(7));
    EXPECT_FALSE(kept.text().contains("sesame"));
    const agent::KeptRecollection reread(kept.text(), {});
    EXPECT_TRUE(reread.upgrade().value_or(UpgradeRecord{}).was_upgraded_from(SystemId(6)));
    store.show(110, 110, {{"era", R"({"era":1,"lost":true,"system_id":"7"})"}, {"config", "{}"}});
    trust.put_right("{}", {});
    EXPECT_EQ(store.written, std::vector<std::string>{"upgrade"});
}

TEST_F(Mirrored, ACopyOfTheDiskRecallsNothingInAnotherCluster) {
    config.scope = "copy-of-shop";
    EXPECT_TRUE(trust.own().empty());
}

TEST_F(Mirrored, AMemberWhoseScopeIsMistypedStillRecalls) {
    Texts records = known;
    records["members/a"] = R"({"api_url":")" + config.restapi.url(false) + "\"}";
    store.show(101, 90, records);
    trust.step(SystemId(7));
    config.scope = "shpo";
    EXPECT_FALSE(trust.own().empty());
}

}  // namespace
}  // namespace pgherd::sim
