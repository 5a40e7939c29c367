// How long a takeover took, as the new primary sees it.
#include "agent/brain/takeover_clock.h"

#include <gtest/gtest.h>

#include "rest_state.h"

namespace pgherd::agent {
namespace {

using namespace std::chrono_literals;

class TakeoverClockTest : public ::testing::Test {
  protected:
    TakeoverClockTest() {
        others_.leader->name = MemberName("c2");
        others_.members[MemberName("c1")].role = Role::replica;
        free_ = mine_ = others_;
        free_.leader.reset();
        mine_.leader->name = MemberName("c1");
        known_ = mine_;
        known_.members[MemberName("c1")].role = Role::primary;
    }
    void round(Duration later, const ClusterView& view) {
        state_.seen.now += later;
        state_.seen.lock_valid_until = state_.seen.now + 10s;
        state_.seen.cluster = std::make_shared<const ClusterView>(view);
        clock_.see(state_);
    }
    void run(ha::Operation operation) {
        state_.seen.running = {.operation = operation, .since = state_.seen.now, .rule = {}};
    }
    void expect(std::map<std::string, double> seconds) {
        for (const auto& [phase, sum] : seconds) {
            EXPECT_EQ(state_.takeovers[phase].sum(), sum) << phase;
            EXPECT_EQ(state_.takeovers[phase].count(), 1u) << phase;
        }
    }
    // From the lock until the store knows the new primary.
    void promote() {
        round(3s, mine_);
        run(ha::Operation::promote);
        round(4s, mine_);
        state_.seen.running.reset();
        state_.seen.pg.in_recovery = false;
        round(5s, mine_);
        EXPECT_TRUE(state_.takeovers.empty());
        round(6s, known_);
        round(9s, known_);  // it leads on
    }

    AgentState state_ = agent_state("c1");
    ClusterView others_ = *state_.seen.cluster, free_, mine_, known_;
    TakeoverClock clock_;
};

TEST_F(TakeoverClockTest, MeasuresEachPhaseAfterALeaseHasEnded) {
    state_.seen.pg.in_recovery = true;
    round(0s, others_);  // nothing streams any more
    round(2s, free_);
    promote();
    expect({{"notice", 2}, {"choose", 3}, {"fence", 4}, {"promote", 5}, {"route", 6}});
}

TEST_F(TakeoverClockTest, MeasuresATakeoverFromASilentLeaderWhoseLockWasNeverFree) {
    state_.seen.pg.in_recovery = true;
    state_.seen.pg.receiver = ReceiverState{.streaming = true};
    round(0s, others_);
    state_.seen.leader_heard = state_.seen.now;
    state_.seen.pulse = ha::Pulse::silent;
    round(1s, others_);
    state_.decision.actions.push_back(ha::TakeOverLock{});
    round(2s, others_);
    promote();
    expect({{"notice", 3}, {"choose", 3}, {"fence", 4}, {"promote", 5}, {"route", 6}});
}

}  // namespace
}  // namespace pgherd::agent
