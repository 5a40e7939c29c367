// Conformance of a Store: what a watch shows, and when.
#pragma once

#include "lib/ports/testing/store_backend.h"

namespace pgherd {

TEST_P(StoreConformance, AWatchBeginsWithTheCurrentState) {
    WatchLog empty(*b_);
    ASSERT_TRUE(run_until([&] { return empty.snapshots() > 0; }));
    EXPECT_TRUE(empty.saw("config", {}));
    ASSERT_TRUE(succeeded(put(*a_, "config", "{}")));
    WatchLog full(*b_);
    EXPECT_EQ(full.snapshots(), 0U) << "called from inside watch()";
    EXPECT_TRUE(run_until([&] { return full.saw("config", "{}"); }));
}

TEST_P(StoreConformance, AWatchShowsTheChangesOfOthersPromptly) {
    WatchLog other(*b_);
    WatchLog own(*a_);
    ASSERT_TRUE(run_until([&] { return other.snapshots() > 0 && own.snapshots() > 0; }));
    for (int i = 0; i < 10; ++i) {
        pass(std::chrono::milliseconds(20));
        const std::string text = std::to_string(i);
        ASSERT_TRUE(succeeded(put(*a_, "leader", text)));
        EXPECT_TRUE(run_until([&] { return other.saw("leader", text) && own.saw("leader", text); }, kPrompt))
            << i;
    }
    ASSERT_TRUE(succeeded(erase(*a_, "leader")));
    EXPECT_TRUE(run_until([&] { return other.saw("leader", {}) && own.saw("leader", {}); }, kPrompt));
}

TEST_P(StoreConformance, AWatchMayLeaveStatesOutButNeverTheLastAndNeverMixesThem) {
    constexpr int kWrites = 250;
    WatchLog watched(*b_);
    const auto number = [](const Snapshot& snapshot, const std::string& key) {
        const auto it = snapshot.records.find(key);
        return it == snapshot.records.end() ? 0 : std::stoi(it->second.value);
    };
    watched.on_snapshot = [&](const Snapshot& snapshot) {
        const int first = number(snapshot, "first");
        const int second = number(snapshot, "second");
        EXPECT_TRUE(first == second || first == second + 1) << first << " and " << second;
    };
    for (int i = 1; i <= kWrites; ++i) {
        ASSERT_TRUE(succeeded(put(*a_, "first", std::to_string(i))));
        ASSERT_TRUE(succeeded(put(*a_, "second", std::to_string(i))));
    }
    const std::string last = std::to_string(kWrites);
    EXPECT_TRUE(run_until([&] { return watched.saw("first", last) && watched.saw("second", last); }));
}

TEST_P(StoreConformance, AWatchGoesOnAfterAnInterruption) {
    WatchLog watched(*b_);
    ASSERT_TRUE(succeeded(put(*a_, "deleted", "x")));
    ASSERT_TRUE(run_until([&] { return watched.saw("deleted", "x"); }));
    for (int i = 0; i < 3; ++i) {
        if (!backend_->interrupt()) GTEST_SKIP() << "nothing interrupts this backend";
        const std::string text = std::to_string(i);
        // The interruption may hit this client too; what it answers then is a matter of the backend.
        ASSERT_TRUE(run_until(
            [&] { return succeeded(put(*a_, "missed", text)) && succeeded(erase(*a_, "deleted")); }));
        EXPECT_TRUE(run_until([&] { return watched.saw("missed", text) && watched.saw("deleted", {}); }))
            << i;
        ASSERT_TRUE(succeeded(put(*a_, "later", text)));
        EXPECT_TRUE(run_until([&] { return watched.saw("later", text); })) << i;
    }
}

TEST_P(StoreConformance, ADestroyedWatchIsSilentAlsoWhenItEndsItself) {
    int calls = 0;
    std::unique_ptr<Watch> ends_itself;
    ends_itself = b_->watch([&](auto) {
        ++calls;
        ends_itself.reset();
    });
    WatchLog ended(*b_);
    WatchLog stays(*b_);
    ASSERT_TRUE(run_until([&] { return calls == 1 && ended.snapshots() > 0 && stays.snapshots() > 0; }));
    ended.end();
    ASSERT_TRUE(succeeded(put(*a_, "config", "x")));
    ASSERT_TRUE(run_until([&] { return stays.saw("config", "x"); }));
    EXPECT_FALSE(ended.saw("config", "x"));
    EXPECT_EQ(calls, 1);
}

}  // namespace pgherd
