// From what members answer to their checks, and to the rows that people see.
#include "agent/health/summary.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::health {
namespace {

using Lines = std::vector<std::string>;

// The members a, b, … with these bodies of GET /steward, and `status` for the first one.
Lines rows_of(const Lines& reports, api::MemberStatus status = {}, bool needs_steward = true) {
    std::vector<Check> checks;
    std::string name = "a";
    for (const std::string& report : reports) {
        const MemberAnswers answers{std::exchange(status, {}), parse_as<api::StewardReport>(report)};
        std::ranges::move(check_member(name, answers, needs_steward), std::back_inserter(checks));
        ++name.front();
    }
    for (const Check& check : checks) EXPECT_EQ(check.hint.empty(), check.level == Level::ok) << check.name;
    Lines lines;
    for (const Row& row : summarize(checks))
        lines.push_back(
            fmt::format("{} {} [{}] {}", row.check, to_string(row.level), join(row.members, " "), row.text));
    return lines;
}

std::string duty(std::string_view state, std::string_view text, std::string_view more = "") {
    return fmt::format(R"({{"disk":{{"state":"{}","text":"{}"{}}}}})", state, text, more);
}

TEST(Summary, SaysOnceWhatAllMembersSay) {
    EXPECT_EQ(rows_of({duty("well", "fine"), duty("well", "fine")}), Lines{"disk OK [] fine"});
    EXPECT_EQ(rows_of({duty("failing", "full"), duty("failing", "full")}), Lines{"disk FAILED [] full"});
}

TEST(Summary, NamesMembersWhereTheyDiffer) {
    EXPECT_EQ(rows_of({duty("well", "fine"), duty("failing", "full"), duty("well", "fine")}),
              (Lines{"disk OK [a c] fine", "disk FAILED [b] full"}));
    EXPECT_EQ(rows_of({duty("well", ""), duty("failing", "full")}), Lines{"disk FAILED [b] full"});
}

TEST(Summary, LeavesOutWhatAnotherMemberDoesUnlessItFails) {
    constexpr const char* kElsewhere = R"(,"elsewhere":true)";
    EXPECT_EQ(rows_of({duty("well", "not here", kElsewhere), duty("well", "2 users")}),
              Lines{"disk OK [] 2 users"});
    EXPECT_EQ(rows_of({duty("well", "not here", kElsewhere)}), Lines{"disk OK [] not here"});
    EXPECT_EQ(rows_of({duty("failing", "broken", kElsewhere), duty("well", "")}),
              Lines{"disk FAILED [a] broken"});
}

TEST(Verdict, CountsWhatIsNotKnownAsFailed) {
    for (const char* report :
         {"{}", "not JSON", R"({"disk":{"work":"starting"}})", R"({"disk":{"state":"new"}})"})
        EXPECT_TRUE(rows_of({report}).at(0).contains("FAILED")) << report;
    EXPECT_EQ(rows_of({"{}"}, {}, false), Lines{}) << "nobody needs that steward";
}

TEST(Verdict, WarnsOfPendingRestartsAndOfWhatADutyAsksFor) {
    const api::MemberStatus status{
        .pending_restart_reason = {{"server_version", {"17.9", "17.10"}}, {"port", {"1", "2"}}}};
    EXPECT_EQ(rows_of({duty("well", "soon full", R"(,"warning":true)")}, status),
              (Lines{"version WARNING [] PostgreSQL 17.9 is running, but 17.10 is installed",
                     "parameters WARNING [] restart pending for port", "disk WARNING [] soon full"}));
}

}  // namespace
}  // namespace pgherd::health
