#include "lib/json/difference.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(Difference, ShowsChangedLinesWithThoseAround) {
    EXPECT_EQ(difference_of_lines("a\nb\nc\nd\ne\nf\ng\n", "a\nb\nc\nX\ne\nf\ng\n"),
              " b\n c\n-d\n+X\n e\n f\n");
    EXPECT_EQ(difference_of_lines("a\n", "a\n"), "");
}

TEST(Difference, OfDocumentsDoesNotDependOnTheOrderOfKeys) {
    const Json before = parse_json(R"({"b":1,"a":{"d":2,"c":3}})").value();
    EXPECT_EQ(difference(before, parse_json(R"({"a":{"c":3,"d":2},"b":1})").value()), "");
    EXPECT_EQ(difference(before, parse_json(R"({"a":{"c":3},"b":1})").value()),
              " a:\n   c: 3\n-  d: 2\n b: 1\n");
}

}  // namespace
}  // namespace pgherd
