#include "agent/brain/instance.h"

#include <gtest/gtest.h>

#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

// A round may come between the news of the death and the next look at the data directory.
TEST(Instance, DoesNotShowADeadServerWithTheControlDataFromBeforeItsStart) {
    for (const PostgresEvent death : {PostgresEvent::postmaster_died, PostgresEvent::guard_fenced}) {
        VirtualClock clock;
        SilentPostgres postgres(clock);
        NotedLog log;
        agent::Instance instance(postgres, clock, log, [] {});
        instance.observe();
        postgres.observed(PostgresState{.control = ControlData{.state = ControlState::shut_down},
                                        .postmaster = Postmaster::running,
                                        .in_recovery = true});
        postgres.events(death);
        EXPECT_EQ(instance.state().postmaster, Postmaster::stopped);
        EXPECT_FALSE(instance.state().control);
    }
}

TEST(Instance, FinishesAnOperationAlthoughAnotherLookIsAlwaysDue) {
    VirtualClock clock;
    SilentPostgres postgres(clock);
    NotedLog log;
    agent::Instance instance(postgres, clock, log, [] {});
    const auto answer_late = [&] {
        instance.observe();
        std::exchange(postgres.observed, {})(PostgresState{});
    };
    instance.observe();
    instance.run(ha::Operation::start, "test", [](Postgres&, Done<void> done) { done({}); }, false, {});
    answer_late();
    EXPECT_TRUE(instance.running()) << "that look began before the operation";
    answer_late();
    EXPECT_FALSE(instance.running());
}

}  // namespace
}  // namespace pgherd::sim
