#include "cli/ctl/duty_lines.h"

#include <gtest/gtest.h>

namespace pgherd::ctl {
namespace {

TEST(DutyLines, SayOnceWhatAllMembersSay) {
    EXPECT_EQ(duty_lines({{"a", "disk", "well", "2026-01-02", "20 % free"},
                          {"a", "certificates", "well", "2026-01-02", "good until 2027-01-01"},
                          {"b", "disk", "well", "2026-01-03", "20 % free"},
                          {"b", "certificates", "well", "2026-01-02", "good until 2027-01-01"}}),
              "  disk          20 % free\n"
              "  certificates  good until 2027-01-01\n");
}

TEST(DutyLines, NameMembersWhereTheyDiffer) {
    EXPECT_EQ(duty_lines({{"a", "pooler", "well", "", "leads to a"},
                          {"b", "pooler", "failing", "2026-01-02", "PgBouncer does not run"},
                          {"c", "pooler", "well", "", "leads to a"}}),
              "  pooler  a, c: leads to a\n"
              "!         b: PgBouncer does not run (since 2026-01-02)\n");
}

TEST(DutyLines, NameNobodyWhenAllSayTwoThings) {
    EXPECT_EQ(duty_lines({{"a", "parameters", "failing", "", "one is wrong"},
                          {"a", "parameters", "failing", "", "another is wrong"}}),
              "! parameters  one is wrong\n"
              "!             another is wrong\n");
}

TEST(DutyLines, LeaveOutThoseWhoLeaveItToAnotherMember) {
    EXPECT_EQ(duty_lines({{"a", "accounts", "well", "", "the primary's steward does it", true},
                          {"b", "accounts", "well", "", "2 users"}}),
              "  accounts  2 users\n");
    EXPECT_EQ(duty_lines({{"a", "accounts", "well", "", "the primary's steward does it", true}}),
              "  accounts  the primary's steward does it\n")
        << "nobody else was asked";
}

TEST(DutyLines, LeaveOutThoseWhoHaveNothingToTell) {
    EXPECT_EQ(
        duty_lines({{"a", "verify", "well", "", ""}, {"b", "verify", "well", "", "the backup is good"}}),
        "  verify  the backup is good\n");
}

TEST(DutyLines, NameMembersWhoseStewardsSayNothing) {
    EXPECT_EQ(duty_lines({{"a", "disk", "well", "", "20 % free"}, {"b", "", "unknown", "", "no answer"}}),
              "  disk  20 % free\n"
              "!       b: no answer\n");
}

}  // namespace
}  // namespace pgherd::ctl
