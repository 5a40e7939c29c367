#include "agent/site/status.h"

#include <gtest/gtest.h>

#include "cluster/api/site_loss.h"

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

// As paris sees them after a change of sites.
TwoSites with_paris_as_the_replica() {
    TwoSites sites;
    sites.state.term.primary = "lyon";
    sites.paris.takes_writes = false;
    sites.lyon.takes_writes = true;
    return sites;
}

std::string loss(const TwoSites& sites, std::optional<Duration> since_complete) {
    Picture picture = sites.picture();
    picture.since_complete = since_complete;
    return api::possible_loss(describe(picture));
}

TEST(PossibleLoss, CountsTheFirstSecondsOfASilence) {
    TwoSites sites = with_paris_as_the_replica();
    sites.silent = 6s;
    EXPECT_EQ(loss(sites, 6s), "Commits of the last 8 s may be lost.");
}

TEST(PossibleLoss, IsUnknownUntilAFormerPrimarySiteHasFollowed) {
    TwoSites sites = with_paris_as_the_replica();
    sites.lyon.position = {{18}, {200}};
    EXPECT_TRUE(loss(sites, std::nullopt).starts_with("It is unknown"));
}

TEST(PossibleLoss, CountsTheWalOfAPrimaryThatHasDiedBeforeItsAgent) {
    TwoSites sites = with_paris_as_the_replica();
    sites.lyon.position = {};
    Picture picture = sites.picture();
    picture.last_position = {130};
    EXPECT_EQ(describe(picture).missing_bytes, 30U);
}

TEST(PossibleLoss, IncludesARestoreOrAnUpgradeThatThisSiteHasNotFollowed) {
    const auto undoes = [](const TwoSites& sites) {
        return loss(sites, 1s).contains("A failover undoes that");
    };
    TwoSites sites = with_paris_as_the_replica();
    sites.lyon.position = {{2}, {200}};
    EXPECT_FALSE(undoes(sites));
    sites.lyon.restored = {2};
    EXPECT_TRUE(undoes(sites));
    sites.lyon = {.position = {{2}, {50}}};  // version 0.3 does not name its restores
    EXPECT_TRUE(undoes(sites));
    sites.lyon = {.system_id = SystemId(7), .position = sites.paris.position};
    sites.paris.position = {};  // it is being copied again
    EXPECT_TRUE(undoes(sites));
}

}  // namespace
}  // namespace pgherd::site
