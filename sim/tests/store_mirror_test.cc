// What an agent makes of a store that was restored or has lost its data.
#include "agent/brain/store_mirror.h"

#include <gtest/gtest.h>

#include "sim/clock.h"
#include "sim/tests/agent_testing.h"

namespace pgherd::sim {
namespace {

using Texts = std::map<std::string, std::string>;

// Tells its watcher what the test says, and does nothing else.
class ToldStore final : public Store {
  public:
    Seen seen;

    void show(std::int64_t revision, const Texts& records) {
        auto snapshot = std::make_shared<Snapshot>();
        snapshot->revision = Revision(revision);
        for (const auto& [key, value] : records)
            snapshot->records[key] = {.value = value, .modified = Revision(1)};
        seen(SnapshotPtr(std::move(snapshot)));
    }

    std::unique_ptr<Watch> watch(Seen callback) override {
        seen = std::move(callback);
        return std::make_unique<Watch>();
    }
    void load(Instant, Done<SnapshotPtr>) override {}
    void swap(Swap, Instant, Done<Revision>) override {}
    void grant(Duration, Instant, Done<LeaseId>) override {}
    void keep(LeaseId, Instant, Done<Duration>) override {}
    void revoke(LeaseId, Instant, Done<void>) override {}
    std::string describe() const override { return "a store"; }
};

TEST(StoreMirror, BeginsAnewWithARestoredStoreUnlessThatBringsAFormerLeaderBack) {
    const Texts known{{"leader", "a"}, {"sync", "a with b"}, {"members/a", "x"}};
    const std::pair<Texts, bool> restored[] = {
        {{}, true},
        {{{"leader", "a"}, {"sync", "a with b"}, {"members/a", "older"}}, true},
        {{{"leader", "b"}}, false},
        {{{"leader", "a"}, {"sync", "a with c"}}, false},
        {{{"leader", "a"}, {"timeline", "7"}}, false}};
    for (const auto& [records, begins_anew] : restored) {
        VirtualClock clock;
        NotedLog log;
        ToldStore store;
        agent::StoreMirror mirror(store, clock, log, [] {});
        bool anew = false;
        mirror.on_new_history = [&](const std::string&) { anew = true; };
        mirror.start();
        store.show(100, known);
        store.seen(fail(ErrorCode::conflict, "the store has gone back"));
        store.show(5, records);
        EXPECT_EQ(anew, begins_anew);
        EXPECT_EQ(mirror.record("leader")->value, "a");
        EXPECT_EQ(log.lines.back().starts_with("store-is-from-before"), !begins_anew);
        store.show(200, records);
        EXPECT_EQ(mirror.record("leader")->value, "a") << "also when its revision has caught up";
        store.show(201, {});
        EXPECT_TRUE(anew) << "an operator has deleted the records";
        mirror.follow_new_history();
        store.show(4, {{"leader", "c"}});
        EXPECT_EQ(mirror.record("leader")->value, "c");
    }
}

}  // namespace
}  // namespace pgherd::sim
