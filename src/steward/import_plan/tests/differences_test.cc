#include "steward/import_plan/differences.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

std::string told(const Inventory& source, const Inventory& cluster) {
    std::vector<std::string> lines;
    for (const Difference& one : compare_inventories(source, cluster))
        lines.push_back(one.name + ": " + one.detail);
    return join(lines, "\n");
}

TEST(Differences, NameWhatIsMissingAddedOrChanged) {
    EXPECT_EQ(told({{"table a", {}}, {"index a_i", {.part_of = "table a"}}, {"view v", {{{"owner", "app"}}}}},
                   {{"table b", {}}, {"view v", {{{"owner", "postgres"}}}}}),
              "table a: the cluster lacks it\n"
              "view v: it has the owner \"app\" on the source, and \"postgres\" in the cluster\n"
              "table b: only the cluster has it");
}

TEST(Differences, PassOverAnAspectThatOneVersionLacks) {
    EXPECT_EQ(told({{"membership", {}}}, {{"membership", {{{"options", "SET true"}}}}}), "");
}

TEST(Differences, CountTheMembersOfAnExtensionOnlyInTheSameVersion) {
    const Inventory source{{"extension e", {.extension = "e 1.0"}}, {"function f()", {.extension = "e 1.0"}}};
    EXPECT_EQ(
        told(source, {{"extension e", {.extension = "e 1.1"}}, {"function g()", {.extension = "e 1.1"}}}),
        "");
    EXPECT_EQ(told(source, {{"extension e", {.extension = "e 1.0"}}}), "function f(): the cluster lacks it");
    EXPECT_EQ(told(source, {}), "extension e: the cluster lacks it");
}

TEST(Differences, AreObstaclesUntilTheyAreAcceptedByName) {
    const auto findings =
        judge({{"table public.it's", "gone", "shop"}, {"table old.a", "gone"}, {"role Odd", "differs"}},
              {"table old.*", "role \"Odd\"", "table public"});
    ASSERT_EQ(findings.size(), 3U);
    EXPECT_EQ(
        findings[0].lines(),
        "OBSTACLE: database \"shop\": table public.it's: gone\n"
        "  HINT: Make both sides equal, or accept the difference with --accept 'table public.it'\\''s'.");
    EXPECT_EQ(findings[1].lines(), "WARNING: accepted: table old.a: gone");
    EXPECT_EQ(findings[2].lines(), "WARNING: accepted: role Odd: differs");
}

TEST(Differences, StayObstaclesBeyondThoseThatAreShown) {
    const auto findings = judge(std::vector<Difference>(500, {"table t", "gone"}), {});
    EXPECT_LT(findings.size(), 50U);
    EXPECT_TRUE(findings.back().obstacle);
}

TEST(Names, AreTheSameInAllVersionsAndStayApartInAnyEncoding) {
    EXPECT_EQ(plain_name("function public.f(pg_catalog.\"json\",pg_catalog.text)"),
              "function public.f(json,text)");
    EXPECT_EQ(plain_name("caf\xe9") + plain_name("caf\xe8") + plain_name("café"), "cafécafècafé");
}

TEST(Patterns, MatchTheWholeName) {
    EXPECT_TRUE(matches("a*b*c", "abc") && matches("a*b*c", "a-b-b-c") && matches("*", ""));
    EXPECT_FALSE(matches("a*a", "a") || matches("a*b*b", "ab") || matches("a", "ab") || matches("*a", "ab"));
}

}  // namespace
}  // namespace pgherd::importing
