#include "cluster/spec/cron.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

// The latest moment of the schedule, seen from 2026-12-17 21:30:45 UTC, a Thursday.
std::string latest(std::string_view line) {
    const auto cron = parse_cron(line);
    if (!cron) return cron.error().message;
    const auto moment = latest_moment(*cron, *parse_iso("2026-12-17T21:30:45Z"));
    return moment ? to_iso(*moment).substr(0, 16) : "never";
}

TEST(Cron, FindsTheLatestMoment) {
    EXPECT_EQ(latest("* * * * *"), "2026-12-17T21:30");
    EXPECT_EQ(latest("*/20 * * * *"), "2026-12-17T21:20");
    EXPECT_EQ(latest("45 * * * *"), "2026-12-17T20:45");
    EXPECT_EQ(latest("45 21 * * *"), "2026-12-16T21:45");
    EXPECT_EQ(latest("0 1 * * 0"), "2026-12-13T01:00");
    EXPECT_EQ(latest("0 1 * * 7"), "2026-12-13T01:00");
    EXPECT_EQ(latest("15,45 0-5 * * 1-5"), "2026-12-17T05:45");
    EXPECT_EQ(latest("0 3 1 * *"), "2026-12-01T03:00");
    EXPECT_EQ(latest("0 3 29 2 *"), "2024-02-29T03:00");
}

TEST(Cron, TakesEitherOfTwoKindsOfDays) {
    EXPECT_EQ(latest("0 3 1 * 2"), "2026-12-15T03:00");
    EXPECT_EQ(latest("0 3 16 * 2"), "2026-12-16T03:00");
}

TEST(Cron, KnowsMomentsThatNeverCome) {
    EXPECT_EQ(latest("0 3 30 2 *"), "never");
}

TEST(Cron, NamesWhatIsWrong) {
    EXPECT_EQ(latest("0 25 * * *"), "the hour must be a number from 0 to 23, got \"25\"");
    EXPECT_EQ(latest("5-1 * * * *"), "the minute must be a number from 0 to 59, got \"5-1\"");
    EXPECT_NE(latest("daily").find("five fields"), std::string::npos);
}

}  // namespace
}  // namespace pgherd
