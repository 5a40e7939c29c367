#include "platform/rollout/pause.h"

#include <gtest/gtest.h>

#include "lib/json/difference.h"

namespace pgherd::rollout {
namespace {

// Three pods of the revision "a". The first one has the primary.
struct Herd {
    explicit Herd(const char* pause_after) {
        if (pause_after) choose(pause_after);
        for (const char* name : {"pg-0", "pg-1", "pg-2"})
            facts.pods.push_back({.name = MemberName(name), .well = true, .can_lead = true, .revision = "a"});
        facts.pods[0].leads = true;
    }

    void choose(const char* pause_after) {
        if (!configuration.contains(kSection)) configuration[kSection] = JsonObject{};
        configuration[kSection].as_object()[kPauseAfter] = pause_after;
    }
    Progress noted() const { return read_progress(configuration); }
    void note(const Progress& progress) {
        if (progress != noted()) merge_patch(configuration, progress_patch(noted(), progress));
    }

    // Takes steps until there is none. Gives the revisions of the pods.
    std::string roll(std::string revision) {
        facts.revision = std::move(revision);
        while (step()) {
        }
        std::string all;
        for (const PodFacts& pod : facts.pods) all += pod.revision;
        return all;
    }
    std::string go_on() {
        EXPECT_GT(noted().waits_after, 0);
        note(resume(noted()));
        return roll(facts.revision);
    }

    bool step() {
        for (PodFacts& pod : facts.pods) pod.updated = pod.revision == facts.revision;
        note(advance(noted(), facts));
        const Step next = next_step(facts, noted());
        for (PodFacts& pod : facts.pods) {
            if (const auto* hand_over = std::get_if<Switchover>(&next.what))
                pod.leads = pod.name == hand_over->to;
            if (const auto* replace = std::get_if<Replace>(&next.what); replace && replace->pod == pod.name) {
                pod.revision = facts.revision;
                pod.well = pod.revision != broken;
            }
        }
        return !std::holds_alternative<Nothing>(next.what);
    }

    Facts facts{3, false, {}};
    JsonObject configuration;
    std::string broken;  // new pods of this revision do not come up
};

TEST(Pause, LeavesNoTraceWhereNobodyAsksForIt) {
    Herd herd(nullptr);
    EXPECT_EQ(herd.roll("b"), "bbb");
    EXPECT_TRUE(herd.configuration.empty());
}

TEST(Pause, ComesAfterTheFirstPodOfEachRollout) {
    Herd herd("first");
    EXPECT_EQ(herd.roll("b"), "aab");
    EXPECT_EQ(herd.go_on(), "bbb");
    EXPECT_EQ(to_text(herd.configuration), R"({"rollout":{"pause_after":"first"}})");
    EXPECT_EQ(herd.roll("c"), "bcb");  // The last pod has the primary by now.
}

TEST(Pause, ComesAfterEachPodAndBeforeTheSwitchover) {
    Herd herd("all");
    EXPECT_EQ(herd.roll("b"), "aab");
    EXPECT_EQ(herd.go_on(), "abb");
    EXPECT_TRUE(herd.facts.pods[0].leads);
    EXPECT_EQ(herd.go_on(), "bbb");
}

TEST(Pause, EndsWhenItIsNoLongerWanted) {
    Herd herd("all");
    herd.roll("b");
    herd.choose("none");
    EXPECT_EQ(herd.roll("b"), "bbb");
}

TEST(Pause, AlsoHoldsBackAnOldPodThatIsNotWell) {
    Herd herd("first");
    herd.roll("b");
    herd.facts.pods[1].well = false;
    EXPECT_EQ(herd.roll("b"), "aab");
}

TEST(Pause, CannotBeResumedBeforeTheNewPodIsWell) {
    Herd herd("first");
    herd.broken = "b";
    EXPECT_EQ(herd.roll("b"), "aab");
    EXPECT_EQ(herd.noted().waits_after, 0);
}

TEST(Pause, NeverHoldsUpARollback) {
    for (const char* back : {"a", "c"})
        for (const auto& [replaced, last_is_broken] :
             {std::pair{1, false}, {2, false}, {1, true}, {2, true}, {3, true}}) {
            Herd herd("all");
            for (int pod = 1; pod <= replaced; ++pod) {
                if (pod == replaced && last_is_broken) herd.broken = "b";
                pod == 1 ? herd.roll("b") : herd.go_on();
            }
            EXPECT_EQ(herd.roll(back), std::string(3, *back)) << replaced << " " << last_is_broken;
            EXPECT_NE(herd.roll("d"), "ddd");
        }
}

}  // namespace
}  // namespace pgherd::rollout
