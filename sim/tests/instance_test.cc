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

// Each observation causes a step of the agent, which fences again for as long as the operation runs.
TEST(Instance, RepeatsAFenceWithoutLoggingOrObservingAgain) {
    VirtualClock clock;
    SilentPostgres postgres(clock);
    NotedLog log;
    agent::Instance instance(postgres, clock, log, [] {});
    instance.run(ha::Operation::promote, "test", [](Postgres&, Done<void>) {}, true, {});
    instance.fence("test");
    clock.run_for(std::chrono::seconds(1));
    std::exchange(postgres.observed, {})(PostgresState{.postmaster = Postmaster::stopping});
    log.lines.clear();

    instance.fence("test");
    EXPECT_EQ(postgres.armed_until, clock.now());
    clock.run_for(std::chrono::seconds(1));
    EXPECT_FALSE(postgres.observed);
    EXPECT_TRUE(log.lines.empty());
}

}  // namespace
}  // namespace pgherd::sim
