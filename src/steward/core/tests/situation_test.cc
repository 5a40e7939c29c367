#include "steward/core/situation.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace pgherd::steward {
namespace {

constexpr const char* kSnapshot = R"({"time":"t","cluster":{"members":[
    {"name":"a","role":"leader","state":"running","host":"10.0.0.1","port":5432,"api_url":"http://10.0.0.1:8008/patroni"},
    {"name":"b","role":"replica","state":"streaming","host":"10.0.0.2","port":5433,"replay_lag":512,"tags":{"noloadbalance":true}}],
    "leader":"a","primary":"a","stale":false,"config":{"ttl":9,"pgherd":{"pooler":{"enabled":true}}}}})";

class SituationTest : public ::testing::Test {
  protected:
    SituationTest() { EXPECT_TRUE(changes("cluster", kSnapshot)); }
    bool changes(std::string_view type, std::string_view data) {
        return reader_.apply(type, data) != api::Change::none;
    }

    SituationReader reader_{"a"};
    const Situation& situation_ = reader_.situation();
};

TEST_F(SituationTest, ASnapshotTellsEverything) {
    EXPECT_TRUE(situation_.beside_primary());
    EXPECT_EQ(situation_.primary_member()->host, "10.0.0.1");
    EXPECT_EQ(situation_.member("b")->replay_lag(), 512);
    EXPECT_FALSE(situation_.member("b")->takes_readers());
    EXPECT_TRUE(situation_.care.pooler.enabled);
    EXPECT_EQ(situation_.config.ttl, std::chrono::seconds(9));
}

TEST_F(SituationTest, EventsChangeOnePartEach) {
    EXPECT_TRUE(changes("primary", R"({"primary":null})"));
    EXPECT_FALSE(situation_.primary);
    EXPECT_TRUE(changes("member", R"({"member":{"name":"b","role":"leader","state":"running"}})"));
    EXPECT_TRUE(situation_.member("b")->leads());
    EXPECT_EQ(situation_.member("b")->replay_lag(), 512);
    EXPECT_TRUE(changes("positions", R"({"positions":{"b":{"replay_lag":7}}})"));
    EXPECT_EQ(situation_.member("b")->replay_lag(), 7);
    EXPECT_TRUE(changes("member_gone", R"({"member_gone":"b"})"));
    EXPECT_EQ(situation_.member("b"), nullptr);
    EXPECT_FALSE(changes("decision", R"({"decision":{}})"));
}

TEST_F(SituationTest, AWishThatIsNotUnderstoodLeavesTheOneBefore) {
    EXPECT_TRUE(changes("config", R"({"config":{"pgherd":{"pooler":{"mode":"fast"}}}})"));
    EXPECT_TRUE(situation_.care.pooler.enabled);
    EXPECT_NE(situation_.care_mistake.find("pgherd.pooler.mode"), std::string::npos)
        << situation_.care_mistake;
}

TEST_F(SituationTest, AnOrderThatIsRepeatedCountsOnce) {
    for (const char* id : {"1", "2", "1"})
        EXPECT_TRUE(changes("order", fmt::format(R"({{"order":{{"id":"{}"}}}})", id)));
    EXPECT_EQ(situation_.orders.size(), 2);
}

}  // namespace
}  // namespace pgherd::steward
