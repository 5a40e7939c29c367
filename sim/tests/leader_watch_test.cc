// How an agent judges the silence of its leader.
#include "agent/brain/leader_watch.h"

#include <gtest/gtest.h>

#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

using namespace std::chrono_literals;
using ha::Pulse;

// A leader whose signs of life the test gives.
class Leader final : public Peers {
  public:
    int attempts = 0;
    std::function<void()> heard;
    Done<void> ended;

    void ask(const std::string&, Instant, Done<PeerStatus>) override {}
    void failsafe(const std::string&, FailsafeMessage, Instant, Done<FailsafeAnswer>) override {}
    std::unique_ptr<Listening> listen(const std::string&, std::function<void()> on_sign,
                                      Done<void> on_end) override {
        ++attempts;
        heard = std::move(on_sign);
        ended = std::move(on_end);
        return std::make_unique<Listening>();
    }
};

class LeaderWatchTest : public ::testing::Test {
  protected:
    LeaderWatchTest() { watch_.attend("http://10.0.0.1:8008/patroni"); }
    void pass(Duration time) { clock_.run_until(clock_.now() + time); }
    void beat(int signs, Duration every = 250ms) {
        for (int i = 0; i < signs; ++i) {
            leader_.heard();
            pass(every);
        }
    }
    void end(ErrorCode code) { std::exchange(leader_.ended, nullptr)(fail(code, "")); }

    VirtualClock clock_;
    NotedLog log_;
    Leader leader_;
    int changes_ = 0;
    agent::LeaderWatch watch_{leader_, clock_, log_, [this] { ++changes_; }};
};

TEST_F(LeaderWatchTest, HearsALeaderThatGivesSignsOfLife) {
    beat(40);
    EXPECT_EQ(watch_.pulse(false), Pulse::heard);
    EXPECT_EQ(changes_, 0);
}

TEST_F(LeaderWatchTest, MissesItFirstAndCallsItSilentThen) {
    beat(40);
    pass(300ms);
    EXPECT_EQ(watch_.pulse(false), Pulse::missed);
    pass(300ms);
    EXPECT_EQ(watch_.pulse(false), Pulse::silent);
    leader_.heard();
    EXPECT_EQ(watch_.pulse(false), Pulse::heard);
    pass(2s);
    EXPECT_EQ(watch_.pulse(false), Pulse::silent);
}

TEST_F(LeaderWatchTest, IsPatientWithALeaderWhoseSignsWereIrregular) {
    beat(10);
    beat(1, 700ms);
    beat(4);
    pass(900ms);
    EXPECT_NE(watch_.pulse(false), Pulse::silent);
    pass(1s);
    EXPECT_EQ(watch_.pulse(false), Pulse::silent);
}

TEST_F(LeaderWatchTest, CallsItSilentAtOnceWhenNobodyListensThere) {
    beat(10);
    end(ErrorCode::unavailable);  // the connection breaks …
    pass(1ms);
    EXPECT_EQ(watch_.pulse(false), Pulse::heard);
    EXPECT_EQ(leader_.attempts, 2);
    end(ErrorCode::unavailable);  // … and a new one is refused
    EXPECT_EQ(watch_.pulse(false), Pulse::silent);
    EXPECT_EQ(watch_.pulse(true), Pulse::missed) << "its PostgreSQL lives";
    pass(250ms);
    EXPECT_EQ(leader_.attempts, 3);
}

TEST_F(LeaderWatchTest, DoesNotMissALeaderThatGivesNoSigns) {
    end(ErrorCode::invalid);
    pass(5s);
    EXPECT_EQ(watch_.pulse(false), Pulse::heard);
}

}  // namespace
}  // namespace pgherd::sim
