#include "gateway/protocol/clues.h"

#include <gtest/gtest.h>

#include "case_file.h"

namespace pgherd::gateway {
namespace {

std::string clues_in(std::string_view sql, std::size_t piece_size) {
    Clues clues;
    SqlScanner scanner(clues, SqlScanner::Text::query);
    for (std::size_t at = 0; at < sql.size(); at += piece_size)
        scanner.scan(sql.substr(at, piece_size), at + piece_size >= sql.size());
    std::string text;
    for (const std::string& name : clues.names) text += name + "\n";
    if (clues.computed_name) text += "computed name\n";
    if (clues.unreadable_state) text += "unreadable state\n";
    if (clues.hides_warnings) text += "hides warnings\n";
    return text.empty() ? "nothing\n" : text;
}

TEST(Clues, AreFoundInWholeTextsAndInPiecesOfLongOnes) {
    std::string head;
    const auto cases = testing::read_cases(PGHERD_TESTDATA "/clues.txt", head);
    ASSERT_FALSE(cases.empty());
    const std::string padding = std::string(8190, ' ') + ';';
    for (const testing::Case& each : cases) {
        const std::string& sql = each.given.front();
        EXPECT_EQ(clues_in(sql, sql.size()), each.expected) << each.title;
        EXPECT_EQ(clues_in(padding + sql + padding, 7), each.expected) << each.title;
    }
}

TEST(Clues, TellWhichFunctionsWereNotCalled) {
    Clues clues;
    SqlScanner(clues, SqlScanner::Text::query).scan("select util.\"Put\" (1), other from t", true);
    EXPECT_TRUE(clues.may_have_called(word_for("util.\"Put\"")));
    EXPECT_FALSE(clues.may_have_called("other"));
    EXPECT_TRUE(clues.may_have_mentioned("other"));
    EXPECT_FALSE(clues.may_have_mentioned("another"));
    for (const char* name : {"größe", "import-2027"}) EXPECT_FALSE(clues.may_have_mentioned(word_for(name)));
    SqlScanner(clues, SqlScanner::Text::query)
        .scan(
            "table gr\xf6\xdf"
            "e; table \"import-2027\"",
            true);  // LATIN1
    for (const char* name : {"größe", "import-2027"}) EXPECT_TRUE(clues.may_have_mentioned(word_for(name)));
}

TEST(Clues, TooManyNamesCountAsComputed) {
    Clues clues;
    for (std::size_t number = 0; number <= Clues::kMostNames; ++number)
        clues.add_name("a." + std::to_string(number));
    EXPECT_TRUE(clues.computed_name);
}

}  // namespace
}  // namespace pgherd::gateway
