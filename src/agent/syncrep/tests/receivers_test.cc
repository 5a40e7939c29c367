#include "agent/syncrep/receivers.h"

#include <gtest/gtest.h>

namespace pgherd::syncrep {
namespace {

TEST(QualifiedName, IsTheMemberAtItsCluster) {
    EXPECT_EQ(qualified_name(MemberName("DB-1.example.com"), "shop"), "DB-1.example.com@shop");
}

TEST(QualifiedName, KeepsApartWhatPostgresWouldCutOrReplace) {
    const std::string stem(70, 'x');
    for (const auto& [one, other] :
         {std::pair(stem + "1", stem + "2"), {"knoten-ä", "knoten-ö"}, {"a b", "a'b"}}) {
        const std::string name = qualified_name(MemberName(one), "shop");
        EXPECT_NE(name, qualified_name(MemberName(other), "shop"));
        EXPECT_LE(name.size(), 63U);
        EXPECT_EQ(name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_@"), std::string::npos)
            << name;
    }
}

}  // namespace
}  // namespace pgherd::syncrep
