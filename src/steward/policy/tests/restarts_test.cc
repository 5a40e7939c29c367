#include "steward/policy/restarts.h"

#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

using Members = std::vector<RestartFacts::Member>;

std::string next(Members members) {
    return next_restart({.wished = true, .members = std::move(members)}).member;
}

TEST(Restarts, BeginWithStandbysAndEndWithTheLeader) {
    EXPECT_EQ(next({{.name = "a", .leads = true, .pending = true},
                    {.name = "b", .pending = true},
                    {.name = "c", .pending = true}}),
              "b");
    EXPECT_EQ(next({{.name = "a", .leads = true, .pending = true}, {.name = "b"}, {.name = "c"}}), "a");
    EXPECT_EQ(next({{.name = "a", .leads = true}, {.name = "b"}}), "");
}

TEST(Restarts, GoOnWithTheLeaderWhenAStandbyStillHasItsLimits) {
    EXPECT_EQ(
        next({{.name = "a", .leads = true, .pending = true}, {.name = "b", .pending = true, .tried = true}}),
        "a");
}

TEST(Restarts, AreNotRepeatedInVain) {
    const RestartStep step = next_restart(
        {.wished = true,
         .members = {{.name = "a", .leads = true}, {.name = "b", .pending = true, .tried = true}}});
    EXPECT_EQ(step.member, "");
    EXPECT_NE(step.rule, "");
}

TEST(Restarts, WaitForAMemberThatIsNotWellAndForTheEndOfAPause) {
    Members members{{.name = "a", .leads = true, .pending = true}, {.name = "b", .well = false}};
    EXPECT_EQ(next(members), "");
    members[1].well = true;
    EXPECT_EQ(next(members), "a");
    EXPECT_EQ(next_restart({.wished = true, .paused = true, .members = members}).member, "");
}

TEST(Restarts, AreLeftToPeopleUnlessTheyAreWished) {
    EXPECT_EQ(next_restart({.members = {{.name = "a", .leads = true, .pending = true}}}).member, "");
}

}  // namespace
}  // namespace pgherd::care
