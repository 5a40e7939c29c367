// Which members the leader's agent lists in `retain_slots`.
#include "agent/brain/slot_keeper.h"

#include <utility>

#include <gtest/gtest.h>

#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

struct KeptSlots : testing::Test {
    using Names = std::vector<std::string>;

    KeptSlots() {
        state.config.name = MemberName("a");
        mirror.start();
        observe(primary);
    }

    void observe(const PostgresState& pg) {
        instance.observe();
        std::exchange(postgres.observed, {})(pg);
    }

    // Runs a round in which the store has `members` and the list `stored`. Returns the list to be published.
    Names retained_with(const Names& members, const std::string& stored = "[]") {
        Texts records{{"leader", "a"}, {"status", R"({"retain_slots":)" + stored + "}"}};
        for (const std::string& name : members) records["members/" + name] = "{}";
        ++revision;
        store.show(revision, revision, records);
        keeper.keep({});
        return state.retained_slots;
    }

    const PostgresState primary{.postmaster = Postmaster::running, .in_recovery = false};
    VirtualClock clock;
    NotedLog log;
    ToldStore store;
    std::int64_t revision = 0;
    SilentPostgres postgres{clock};
    agent::AgentState state;
    const Duration ttl = state.seen.config.member_slots_ttl;
    agent::StoreMirror mirror{store, clock, log, [] {}};
    agent::Instance instance{postgres, clock, log, [] {}};
    agent::SlotKeeper keeper{state, mirror, instance, clock, log};
};

TEST_F(KeptSlots, TheTimeOfAnAbsentMemberStartsAgainAfterAPause) {
    retained_with({"a", "b"});
    state.seen.config.pause = true;
    clock.run_for(ttl);
    EXPECT_EQ(retained_with({"a", "c"}), (Names{"a", "b", "c"}));
    state.seen.config.pause = false;
    clock.run_for(ttl / 2);
    EXPECT_EQ(retained_with({"a"}), (Names{"a", "b", "c"}));
    clock.run_for(ttl / 2);
    EXPECT_EQ(retained_with({"a"}), Names{"a"});
}

TEST_F(KeptSlots, TheTimeOfAnAbsentMemberStartsAgainWithThePrimary) {
    retained_with({"a", "b"});
    observe({.postmaster = Postmaster::stopped});
    clock.run_for(ttl);
    retained_with({"a"});
    observe(primary);
    EXPECT_EQ(retained_with({"a"}), (Names{"a", "b"}));
}

TEST_F(KeptSlots, AnUnansweredObservationDoesNotRestartTheTimeOfAnAbsentMember) {
    retained_with({"a", "b"});
    clock.run_for(ttl / 2);
    observe({.postmaster = Postmaster::running});
    retained_with({"a"}, R"(["a","b"])");
    observe(primary);
    clock.run_for(ttl / 2);
    EXPECT_EQ(retained_with({"a"}), Names{"a"});
}

TEST_F(KeptSlots, TheStoredListIsAdoptedUntilThePromotion) {
    observe({.postmaster = Postmaster::running, .in_recovery = true});
    retained_with({"a"});
    EXPECT_EQ(retained_with({"a"}, R"(["a","b"])"), (Names{"a", "b"}));
}

TEST_F(KeptSlots, AnAgentThatStartsDuringAPauseKeepsTheStoredList) {
    state.seen.config.pause = true;
    EXPECT_EQ(retained_with({"a"}, R"(["a","b"])"), (Names{"a", "b"}));
}

}  // namespace
}  // namespace pgherd::sim
