// The cases of testdata/collations.txt: what the catalogs say, and what follows.
#include "steward/policy/collations.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"

namespace pgherd::care {
namespace {

struct CollationCase {
    CollationFacts facts{.major = 15, .primary = true, .script_file = "FILE", .databases = {}};
    int former_major = 0;
    CollationVersions former;
};

CollationSeen collation_in(const std::vector<std::string>& words) {
    const auto word = [&](std::size_t at) { return words.at(at) == "-" ? "" : words.at(at); };
    const bool built_in = !word(1).empty() && !word(1).contains('.');
    CollationSeen seen{.is_default = word(0) == "default",
                       .name = built_in ? "pg_catalog." + word(1) : word(1),
                       .built_in = built_in ? word(1) : "",
                       .recorded = word(2),
                       .actual = word(3),
                       .indexes = {}};
    for (std::size_t at = 4; at < words.size(); ++at)
        seen.indexes.push_back({words[at], words[at].ends_with("_excl")});
    return seen;
}

void take_collation_line(CollationCase& given, const std::string& line) {
    const std::vector<std::string> words = split(line, ' ');
    auto& databases = given.facts.databases;
    if (words[0] == "major")
        given.facts.major = std::stoi(words.at(1));
    else if (words[0] == "standby")
        given.facts.primary = false;
    else if (words[0] == "upgraded-from")
        given.former_major = std::stoi(words.at(1));
    else if (words[0] == "was")
        given.former[words.at(1)] = words.at(2);
    else if (words[0] == "database")
        databases.push_back({words.at(1), words.at(1), {}, words.size() > 2 ? words[2] : ""});
    else if (words[0] == "default" || words[0] == "collation")
        databases.back().collations.push_back(collation_in(words));
    else
        ADD_FAILURE() << "unknown line: " << line;
}

TEST(Collations, AreJudgedAsTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/collations.txt", [](const testing::Case& test) {
        CollationCase given;
        for (const std::string& line : split(trim(test.given.at(0)), '\n')) take_collation_line(given, line);
        if (given.former_major != 0) {
            const auto statements =
                restore_versions(given.facts.databases.at(0), given.former_major, given.former);
            return statements.empty() ? "nothing" : join(statements, "\n");
        }
        const CollationVerdict verdict = judge_collations(given.facts);
        return std::string(trim(fmt::format("{} changed, {} indexes\n{}\n{}", verdict.changed,
                                            verdict.indexes, verdict.text, verdict.script)));
    });
}

TEST(Collations, ShowNamesAsOneLineOfText) {
    const CollationSeen changed{true, "", "", "2.36", "2.41", {{"public.\"gr\xfc\xdf\""}}};
    const CollationVerdict verdict = judge_collations({15, true, "FILE", {{"a\nb", "a%0Ab", {changed}, ""}}});
    EXPECT_TRUE(verdict.text.contains(R"("a\nb")") && verdict.text.contains(R"(gr\xfc\xdf)")) << verdict.text;
    EXPECT_TRUE(verdict.script.contains("public.\"gr\xfc\xdf\";")) << verdict.script;
}

}  // namespace
}  // namespace pgherd::care
