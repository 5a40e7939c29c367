#include "agent/site/status.h"

#include <gtest/gtest.h>

namespace pgherd::site {
namespace {

using namespace std::chrono_literals;

// As paris, the primary site, sees them.
struct TwoSites {
    SiteState state{.link = "link",
                    .name = "paris",
                    .other = "lyon",
                    .term = {.primary = "paris"},
                    .addresses = {"lyon"}};
    SiteWish wish;
    SiteReport paris{.site = "paris", .term = state.term, .takes_writes = true, .position = {{1}, {100}}};
    SiteReport lyon{.site = "lyon", .term = state.term, .position = {{1}, {100}}};
    Duration silent = 1s;

    Picture picture() const {
        return {.state = state, .wish = wish, .own = paris, .other = &lyon, .silent = silent};
    }
    std::string said() const {
        const api::SiteStatus status = describe(picture());
        return (status.fails ? "FAILED " : status.warning ? "WARNING " : "") + status.text;
    }
};

TEST(SiteStatus, FailsOnlyForLagBeyondTheDelay) {
    TwoSites sites;
    sites.lyon.lag = 61min;
    EXPECT_EQ(sites.said(), "FAILED lyon lags by more than site.max_lag");
    sites.lyon.delay = 1h;
    EXPECT_EQ(sites.said(),
              "paris is the primary site, and lyon follows it with a lag of 3660 s (site.delay is 3600 s)");
}

TEST(SiteStatus, CountsSilenceAsLag) {
    TwoSites sites;
    sites.silent = 90s;
    EXPECT_EQ(sites.said(), "FAILED the site lyon is unreachable");
    EXPECT_EQ(describe(sites.picture()).lag_seconds, 90);
    EXPECT_EQ(switchover_obstacle(sites.picture()), "lyon is unreachable");
}

TEST(SiteStatus, PromisesNoBoundForTheLossAfterARestart) {
    TwoSites sites;
    sites.state.term.primary = "lyon";
    const api::SiteStatus status =
        describe({.state = sites.state, .wish = sites.wish, .own = sites.paris, .silent = 9s});
    EXPECT_TRUE(status.hint.starts_with("It is unknown how many commits may be lost")) << status.hint;
    EXPECT_EQ(status.lag_seconds, 9);
}

TEST(SiteStatus, NamesTheLogicalSlotsOfThePrimarySiteAtBothSites) {
    TwoSites sites;
    sites.paris.logical_slots = {"orders"};
    EXPECT_TRUE(sites.said().ends_with("; a change of sites loses the logical replication slot orders"))
        << sites.said();
    sites.state.term.primary = "lyon";
    sites.lyon.logical_slots = {"audit", "search"};
    EXPECT_EQ(describe(sites.picture()).logical_slots, sites.lyon.logical_slots);
}

TEST(SiteStatus, SaysWhatASwitchoverWaitsFor) {
    TwoSites sites;
    sites.paris.wish = sites.wish.primary = "lyon";
    EXPECT_EQ(describe(sites.picture()).hint, "To switch over, set it to the same on lyon.");
    sites.lyon.wish = "lyon";
    sites.lyon.obstacle = "is paused";
    EXPECT_EQ(sites.said(), "WARNING the switchover to lyon is waiting: lyon is paused");
    sites.wish.primary = "lion";
    EXPECT_EQ(sites.said(), R"(FAILED site.primary is "lion", but the sites are paris and lyon)");
}

}  // namespace
}  // namespace pgherd::site
