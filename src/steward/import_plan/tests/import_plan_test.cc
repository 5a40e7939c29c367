// The decisions of an import that need no server.
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "steward/import_plan/choice.h"
#include "steward/import_plan/comparison.h"

namespace pgherd::importing {
namespace {

using Names = std::vector<std::string>;

std::string choice(const Names& wanted, const Names& existing, bool postgres_has_data = false) {
    const auto chosen = choose_databases(wanted, existing, postgres_has_data);
    if (!chosen) return chosen.error().message;
    Names pairs;
    for (const Database& one : *chosen) pairs.push_back(one.name + ">" + one.target);
    return join(pairs, " ");
}

TEST(Choice, IsAllDatabasesButTheSourcesOwn) {
    EXPECT_EQ(choice({}, {"blog", "postgres", "rdsadmin", "shop"}), "blog>blog shop>shop");
    EXPECT_TRUE(choice({}, {"postgres", "shop"}, true).contains("postgres=app"));
    EXPECT_EQ(choice({}, {"postgres"}), "the source has no database to import");
}

TEST(Choice, RenamesUnlessTheSignIsPartOfTheName) {
    EXPECT_EQ(choice({"postgres=app", "a=b", "c=d=e"}, {"a=b", "c=d", "postgres"}),
              "postgres>app a=b>a=b c=d>e");
    for (const Names& wrong : {Names{"shop="},
                               {"shop=" + std::string(64, 'x')},
                               {"shop=template1"},
                               {"shop", "blog=shop"},
                               {"shp"}})
        EXPECT_FALSE(choose_databases(wrong, {"blog", "shop"}, false)) << wrong.back();
}

TEST(Limits, NeedAUnitAndKeepWhatIsNotGiven) {
    const Limits limits = read_limits({.max_wal = "2Gi"}, {.max_pause_data = 5, .jobs = 7}).value();
    EXPECT_EQ(std::tuple(limits.max_wal, limits.max_pause_data, limits.jobs),
              std::tuple(std::int64_t{2} << 30, 5, 7));
    for (const char* wrong : {"100", "0MB", "-1GB", "much"})
        EXPECT_FALSE(read_limits({.max_wal = wrong})) << wrong;
}

TEST(Record, CannotBeAbandonedOnceTheClusterIsOpen) {
    Record record{.phase = Phase::opened};
    record.abandon("cancelled");
    EXPECT_EQ(record.phase, Phase::opened);
}

TEST(Comparison, ProvesABusyTableOverSeveralRounds) {
    TableComparison comparison;
    comparison.add_round({{0, "all"}}, {{0, "nearly all"}});
    comparison.add_round({{1, "a"}, {2, "b"}}, {{1, "changed"}, {2, "b"}});
    EXPECT_FALSE(comparison.equal());
    comparison.add_round({{1, "c"}, {2, "b"}}, {{1, "c"}, {3, "moved"}});
    EXPECT_TRUE(comparison.equal());
}

TEST(Comparison, NeverProvesABucketThatOneSideLacks) {
    for (const bool on_source : {true, false}) {
        TableComparison comparison;
        const TableComparison::Sums coarse{{0, "row"}};
        const TableComparison::Sums fine{{77, "row"}};
        for (int round = 0; round < TableComparison::kRounds; ++round) {
            const TableComparison::Sums& sums = round == 0 ? coarse : fine;
            comparison.add_round(on_source ? sums : TableComparison::Sums{},
                                 on_source ? TableComparison::Sums{} : sums);
        }
        EXPECT_FALSE(comparison.equal());
    }
}

TEST(Comparison, GivesUpEarlyOnlyOnABucketThatStaysTheSame) {
    TableComparison quiet;
    TableComparison busy;
    for (int round = 0; round < 5; ++round) {
        quiet.add_round({{1, "a"}}, {{1, "b"}});
        busy.add_round({{1, std::to_string(round)}}, {{1, "b"}});
    }
    EXPECT_TRUE(quiet.hopeless());
    EXPECT_FALSE(busy.hopeless());
}

TEST(Comparison, LearnsNothingFromATableThatWasTruncatedAfterTheSnapshot) {
    const TableComparison::Sums truncated{{0, ""}, {TableComparison::kTruncated, ""}};
    TableComparison comparison;
    for (int round = 1; round < TableComparison::kRounds; ++round) comparison.add_round(truncated, truncated);
    EXPECT_FALSE(comparison.equal());
    comparison.add_round(truncated, {{0, "row"}});
    EXPECT_TRUE(comparison.equal());
}

}  // namespace
}  // namespace pgherd::importing
