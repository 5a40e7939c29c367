#include "steward/policy/standby.h"

#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

using namespace std::chrono_literals;

constexpr const char* kNeeded = "000000020000000000000007";

StandbyOrder order(Duration missed_for, const char* oldest, bool has_repository = true) {
    return next_step({.has_repository = has_repository,
                      .missed = kNeeded,
                      .missed_for = missed_for,
                      .oldest = oldest})
        .order;
}

TEST(Standby, FetchesWhatThePrimaryHasRemovedFromTheRepository) {
    EXPECT_EQ(order(6s, "000000030000000000000009"), StandbyOrder::fetch);
}

TEST(Standby, IsCopiedAnewWhenTheRepositoryDoesNotHaveItEitherOrThereIsNone) {
    EXPECT_EQ(order(2min, "000000030000000000000009"), StandbyOrder::copy);
    EXPECT_EQ(order(6s, "000000030000000000000009", false), StandbyOrder::copy);
}

TEST(Standby, WaitsWhileThePrimaryHasTheWalOrDoesNotSay) {
    EXPECT_EQ(order(1h, "000000030000000000000007"), StandbyOrder::wait);
    EXPECT_EQ(order(1h, ""), StandbyOrder::wait);
}

TEST(Standby, AsksAtEachStartForWalThatItHasItself) {
    EXPECT_EQ(order(0s, "000000030000000000000009"), StandbyOrder::wait);
}

TEST(Standby, FetchesNothingAnyMoreOnceItStreamsOrNobodyLeads) {
    EXPECT_EQ(next_step({.follows = true, .missed = kNeeded, .missed_for = 1h}).order, StandbyOrder::leave);
}

}  // namespace
}  // namespace pgherd::care
