#include "platform/rollout/pause.h"

#include <gtest/gtest.h>

#include "lib/json/difference.h"

namespace pgherd::rollout {
namespace {

// Three pods of the revision "a". The first one has the primary.
struct Herd {
    explicit Herd(const char* pause_after) {
        if (pause_after) choose(pause_after);
        for (const char* name : {"pg-0", "pg-1", "pg-2"}) {
            facts.cluster.member(name).ready = true;
            facts.revisions[name] = "a";
        }
        facts.cluster.member("pg-0").leads = true;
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
        for (const auto& [name, made_from] : facts.revisions) all += made_from;
        return all;
    }
    std::string go_on() {
        EXPECT_GT(noted().waits_after, 0);
        note(resume(noted()));
        return roll(facts.revision);
    }

    bool step() {
        note(advance(noted(), facts));
        const Step next = next_step(facts, noted());
        if (next.action == Step::Action::switchover)
            for (rolling::Member& member : facts.cluster.members)
                member.leads = member.name == next.successor;
        if (next.action == Step::Action::replace) {
            facts.revisions[next.member] = facts.revision;
            facts.cluster.member(next.member).ready = facts.revision != broken;
        }
        return next.acts();
    }

    Facts facts{.cluster = {.expected = 3}};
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
    EXPECT_EQ(herd.roll("c"), "bbc");
}

TEST(Pause, ComesAfterEachPodAndBeforeTheSwitchover) {
    Herd herd("all");
    EXPECT_EQ(herd.roll("b"), "aab");
    EXPECT_EQ(herd.go_on(), "abb");
    EXPECT_TRUE(herd.facts.cluster.member("pg-0").leads);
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
    herd.facts.cluster.member("pg-1").ready = false;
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
