#include "steward/policy/upgrade.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

// "statistics:a"
std::optional<UpgradeStep> upgrade_step_named(std::string_view text) {
    constexpr std::array<std::string_view, 7> kWorks{
        "begin", "estimate", "end_estimates", "memberships", "extensions", "statistics", "finish"};
    const std::vector<std::string> words = split(trim(text), ':');
    const auto* const work = std::ranges::find(kWorks, words[0]);
    if (work == kWorks.end()) return std::nullopt;
    return UpgradeStep{static_cast<UpgradeStep::Work>(work - kWorks.begin()),
                       words.size() > 1 ? words[1] : "postgres"};
}

TEST(AfterUpgrade, TheNextStepIsWhatTheTableSays) {
    std::ifstream lines(PGHERD_TESTDATA "/upgrade.txt");
    int cases = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with('#')) continue;
        const std::vector<std::string> fields = split(line, '|');
        UpgradeFacts facts{.progress = parse_upgrade_progress(trim(fields.at(1))),
                           .databases = {"a", "b"},
                           .has_problems = fields.at(2).contains("failed")};
        std::istringstream(fields.at(0)) >> facts.from >> facts.to;
        for (const std::string& word : split(fields.at(2), ' '))
            if (const auto step = upgrade_step_named(word)) facts.tried.insert(*step);
        EXPECT_EQ(next_upgrade_step(facts), upgrade_step_named(fields.at(3))) << line;
        ++cases;
    }
    EXPECT_GT(cases, 10);
}

TEST(AfterUpgrade, RoughStatisticsReplaceNoneAndNoPartitionIsAnalyzedTwice) {
    const std::vector<TableSeen> tables{
        {"whole", "", false}, {"part", "whole", false}, {"lone", "done", false}, {"some", "", true}};
    EXPECT_EQ(join(tables_to_analyze(tables, 17, true), ","), "whole,lone");
    EXPECT_EQ(join(tables_to_analyze(tables, 17, false), ","), "whole,lone,some");
    EXPECT_EQ(join(tables_to_analyze(tables, 18, true), ","), "ONLY whole,ONLY part,ONLY lone");
}

TEST(AfterUpgrade, OnlyMembershipsOfTheSpecAreReclaimed) {
    AccountWishes wishes;
    wishes.databases["shop"].owner = "app";
    wishes.users["app"].roles = {"pg_monitor"};
    wishes.users["report"].reads = {"shop"};
    EXPECT_EQ(reclaim_membership(wishes, "app", "pg_monitor"),
              R"(REVOKE "pg_monitor" FROM "app"; GRANT "pg_monitor" TO "app" GRANTED BY "pgherd_steward")");
    EXPECT_TRUE(reclaim_membership(wishes, "app", groups_of("shop").writes));
    EXPECT_TRUE(reclaim_membership(wishes, "report", groups_of("shop").reads));
    EXPECT_FALSE(reclaim_membership(wishes, "report", "pg_monitor"));
    EXPECT_FALSE(reclaim_membership(wishes, "stranger", "pg_monitor"));
}

TEST(SpecVersion, IsTroubleUnlessTheClusterWasUpgradedFromIt) {
    EXPECT_EQ(advise_on_version(0, 15, 15).text, "");
    EXPECT_EQ(advise_on_version(18, 18, 15).text, "");
    EXPECT_EQ(advise_on_version(18, 15, 15).text,
              "the spec requires PostgreSQL 18, but the cluster runs 15: run `pgherd ctl upgrade --to 18`");
    EXPECT_TRUE(advise_on_version(18, 17, 15).trouble);
    EXPECT_TRUE(advise_on_version(15, 18, 15).text.contains("set `postgres: 18`"));
    EXPECT_FALSE(advise_on_version(15, 18, 15).trouble);
    EXPECT_TRUE(advise_on_version(14, 18, 15).trouble);
}

}  // namespace
}  // namespace pgherd::care
