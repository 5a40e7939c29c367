#include "lib/base/random_password.h"

#include <set>

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(RandomPassword, NeverRepeatsAndUsesAllLettersAndDigitsThatCannotBeConfused) {
    std::set<std::string> passwords;
    std::set<char> used;
    for (int i = 0; i < 200; ++i) {
        const auto password = random_password();
        ASSERT_TRUE(password) << password.error().message;
        EXPECT_EQ(password->size(), 32u);
        passwords.insert(*password);
        used.insert(password->begin(), password->end());
    }
    EXPECT_EQ(passwords.size(), 200u);
    // Chance leaves a character out of these 6,400 in fewer than one of 10^47 runs.
    EXPECT_EQ(std::string(used.begin(), used.end()),
              "23456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz");
}

}  // namespace
}  // namespace pgherd
