// What an agent concludes from the answers at a standby's address, and at its own.
#include "agent/brain/address_watch.h"

#include <gtest/gtest.h>

#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

using namespace std::chrono_literals;

class AgentAtAnAddress final : public Peers {
  public:
    explicit AgentAtAnAddress(Clock& clock) : clock_(clock) {}
    std::string id;  // empty: nobody answers

    void identify(const std::string&, Instant, Done<PeerAgent> done) override {
        clock_.post([found = id, done = std::move(done)]() mutable {
            if (found.empty()) return done(fail(ErrorCode::unavailable, "connection refused"));
            done(PeerAgent{.member = {MemberName("c1"), "", {}}, .id = found});
        });
    }
    void ask(const std::string&, Instant, Done<PeerStatus>) override {}
    void failsafe(const std::string&, FailsafeMessage, Instant, Done<FailsafeAnswer>) override {}
    std::unique_ptr<Listening> listen(const std::string&, std::function<void()>, Done<void>) override {
        return nullptr;
    }

  private:
    Clock& clock_;
};

class AddressWatchTest : public ::testing::Test {
  protected:
    AddressWatchTest() {
        state_.config.name = MemberName("c1");
        state_.seen.config.ttl = 30s;
        peers_.id = "first";
        publish("first", "http://10.0.0.2:8008/patroni");
    }
    void publish(const std::string& agent_id, const std::string& address) {
        auto view = std::make_shared<ClusterView>();
        view->leader = LeaderRecord{state_.config.name, Revision(1), LeaseId(1)};
        Member& member = view->members[standby_];
        member.name = standby_;
        member.agent_id = agent_id;
        member.api_url = address;
        state_.seen.cluster = view;
    }
    std::optional<Reach> reach_after(Duration time) {
        for (Duration spent{}; spent < time; spent += 1s) {
            watch_.see(state_, false);
            clock_.run_for(1s);
        }
        watch_.see(state_, false);
        const auto found = state_.seen.reaches.find(standby_);
        return found == state_.seen.reaches.end() ? std::nullopt : std::optional(found->second);
    }

    bool disputes(bool lock_is_anothers = true) {
        for (int round = 0; round < 3; ++round) {
            watch_.see(state_, lock_is_anothers);
            clock_.run_for(2s);
        }
        return state_.seen.lock_disputed;
    }

    const MemberName standby_{"c2"};
    agent::AgentState state_;
    VirtualClock clock_;
    AgentAtAnAddress peers_{clock_};
    NotedLog log_;
    agent::AddressWatch watch_{peers_, clock_, log_, [] {}};
};

TEST_F(AddressWatchTest, AnAgentThatStopsAnsweringIsUnreachableAfterTtl) {
    EXPECT_EQ(reach_after(0s), Reach::unknown);
    EXPECT_EQ(reach_after(1s), std::nullopt);
    peers_.id.clear();
    EXPECT_EQ(reach_after(25s), Reach::silent);
    EXPECT_EQ(reach_after(30s), Reach::unreachable);
    peers_.id = "first";
    EXPECT_EQ(reach_after(2s), std::nullopt);
}

TEST_F(AddressWatchTest, ARestartedAgentCountsAsMovedOnlyAfterTtl) {
    EXPECT_EQ(reach_after(1s), std::nullopt);
    publish("second", "http://10.0.0.2:8008/patroni");
    EXPECT_EQ(reach_after(25s), Reach::unreachable);
    EXPECT_EQ(reach_after(10s), Reach::moved);
    peers_.id = "second";
    EXPECT_EQ(reach_after(2s), std::nullopt);
}

TEST_F(AddressWatchTest, ARestartedAgentWithAnotherAddressNeverCountsAsMoved) {
    EXPECT_EQ(reach_after(1s), std::nullopt);
    publish("second", "http://10.0.0.9:8008/patroni");
    EXPECT_EQ(reach_after(60s), Reach::unreachable);
}

TEST_F(AddressWatchTest, AnAgentThatIsRestartedBehindAFirewallNeverCountsAsMoved) {
    EXPECT_EQ(reach_after(1s), std::nullopt);
    peers_.id.clear();
    EXPECT_EQ(reach_after(60s), Reach::unreachable);
    publish("second", "http://10.0.0.2:8008/patroni");
    EXPECT_EQ(reach_after(60s), Reach::unreachable);
}

TEST_F(AddressWatchTest, TheLockOfAnotherAgentIsDisputedUntilThisOneAnswersAtTheAddress) {
    peers_.id.clear();
    watch_.see_postgres({});
    EXPECT_TRUE(disputes());
    peers_.id = state_.agent_id = "own";
    EXPECT_FALSE(disputes());
}

TEST_F(AddressWatchTest, TheLockOfAnAgentWithAnotherAddressStaysDisputed) {
    state_.config.restapi.connect_address = {"10.0.0.1", 8008};
    peers_.id = state_.agent_id = "own";
    for (const bool elsewhere : {false, true}) {
        auto view = std::make_shared<ClusterView>(*state_.seen.cluster);
        Member& record = view->members[state_.config.name];
        record.agent_id = "another";
        record.api_url = elsewhere ? "http://10.0.0.9:8008/patroni" : "https://10.0.0.1:8008/patroni";
        state_.seen.cluster = view;
        EXPECT_EQ(disputes(), elsewhere);
    }
}

TEST_F(AddressWatchTest, AnAgentThatFindsAStandbyRunningInheritsOnlyTheLockOfAStandbyCluster) {
    peers_.id.clear();
    PostgresState pg;
    pg.postmaster = Postmaster::running;
    pg.standby_configured = true;
    watch_.see_postgres(pg);
    EXPECT_TRUE(disputes());
    state_.seen.config.standby_cluster.emplace();
    EXPECT_FALSE(disputes());
}

TEST_F(AddressWatchTest, AnAgentThatFindsAPrimaryRunningInheritsOnlyTheLockThatItFinds) {
    peers_.id.clear();
    PostgresState pg;
    pg.postmaster = Postmaster::running;
    watch_.see_postgres(pg);
    EXPECT_FALSE(disputes());
    EXPECT_FALSE(disputes(false));
    EXPECT_TRUE(disputes());
}

}  // namespace
}  // namespace pgherd::sim
