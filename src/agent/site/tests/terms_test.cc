#include "agent/site/terms.h"

#include <gtest/gtest.h>

namespace pgherd::site {
namespace {

const SystemId kData(7);

SiteState site_named(const std::string& name) {
    return {.link = "link",
            .name = name,
            .other = name == "paris" ? "lyon" : "paris",
            .term = {.primary = "paris"}};
}

SiteState failed_over(const SiteState& state, const SiteWish& wish = {}) {
    return fail_over(state, wish, {kData, {3}}, nullptr);
}

SiteState hears(const SiteState& state, const SiteState& other) {
    return follow_term(state, other.term, {}, kData);
}

TEST(Terms, OfTwoSitesThatBothFailOverConflictUntilOneIsChosen) {
    for (const int repeats : {0, 1, 2}) {
        SiteState paris = failed_over(site_named("paris")), lyon = failed_over(site_named("lyon"));
        for (int again = 0; again < repeats; ++again) lyon = failed_over(lyon);
        paris = hears(paris, lyon);
        lyon = hears(lyon, paris);
        EXPECT_EQ(paris.rival, lyon.term);
        EXPECT_EQ(lyon.rival, paris.term);
        for (const auto& [site, other] : {std::pair(paris, lyon), std::pair(lyon, paris)}) {
            const SiteState chosen = failed_over(site), follower = hears(other, chosen);
            EXPECT_EQ(chosen.term.number % 2, site.term.number % 2);
            EXPECT_GT(chosen.term.used_timeline, std::max(site.term.used_timeline, other.term.used_timeline));
            EXPECT_EQ(hears(chosen, other), chosen);
            EXPECT_EQ(follower.term, chosen.term);
            EXPECT_FALSE(chosen.rival || follower.rival);
        }
        EXPECT_TRUE(hears(failed_over(paris), failed_over(lyon)).rival);
    }
}

TEST(Terms, OfAFailoverThatKnewOfTheOtherSitesFailoverDoNotConflict) {
    const SiteState lyon = failed_over(site_named("lyon"));
    const SiteState paris = failed_over(hears(site_named("paris"), lyon));
    EXPECT_FALSE(hears(lyon, paris).is_primary());
    EXPECT_EQ(hears(paris, lyon), paris);
    EXPECT_FALSE(hears(lyon, failed_over(paris)).is_primary());
}

TEST(Terms, ConflictIfBothSitesFailOverAfterAHandoverThatNeverArrived) {
    const SiteState paris =
        enter_term(site_named("paris"), {.number = 2, .primary = "lyon", .system_id = kData}, {});
    EXPECT_TRUE(hears(failed_over(site_named("lyon")), failed_over(paris)).rival);
}

TEST(Terms, OfVersion03AreDecidedByTheirNumbers) {
    SiteState paris = failed_over(site_named("paris"));
    paris.term.overrules.reset();
    EXPECT_FALSE(hears(failed_over(site_named("lyon")), paris).is_primary());
}

TEST(Terms, AConflictEndsWhenTheOtherSiteHasFollowedAnyway) {
    const SiteState lyon = failed_over(site_named("lyon"));
    SiteState paris = hears(failed_over(site_named("paris")), lyon);
    ASSERT_TRUE(paris.rival);
    paris = note_other_site(paris, {.term = paris.term});
    EXPECT_FALSE(paris.rival);
    EXPECT_FALSE(follow_term(paris, lyon.term, {}, kData).rival);
}

TEST(Terms, NewsOfAFailoverChangesWhatIsOverruledButNotTheNextNumber) {
    const SiteState before = site_named("paris"), after = hears(before, failed_over(site_named("lyon")));
    EXPECT_EQ(after.next_own_term(), before.next_own_term());
    EXPECT_GT(latest_known_term_of_other(after), latest_known_term_of_other(before));
}

TEST(Terms, NeverMakeASiteWithOtherDataThePrimary) {
    const SiteTerm handed{.number = 2, .primary = "lyon", .system_id = kData};
    EXPECT_TRUE(follow_term(site_named("lyon"), handed, {}, kData).is_primary());
    EXPECT_FALSE(follow_term(site_named("lyon"), handed, {}, SystemId()).is_primary());
}

TEST(Terms, ASpecFromBeforeAFailoverDoesNotSwitchBack) {
    const SiteWish old{.primary = "paris"};
    SiteState lyon = failed_over(site_named("lyon"), old);
    const SiteReport paris{.term = lyon.term, .wish = "paris"};
    EXPECT_FALSE(wants_switchover(lyon, wish_in_force(lyon, old), paris));
    lyon = drop_outdated_requests(lyon, {.primary = "lyon"}, {});
    EXPECT_TRUE(wants_switchover(lyon, wish_in_force(lyon, old), paris));
}

TEST(Terms, OneSpecAloneSwitchesNothing) {
    const SiteState paris = site_named("paris");
    EXPECT_FALSE(wants_switchover(paris, "lyon", {.term = paris.term, .wish = "paris"}));
    EXPECT_FALSE(wants_switchover(paris, "", {.term = paris.term, .wish = "lyon"}));
    EXPECT_TRUE(wants_switchover(paris, "lyon", {.term = paris.term, .wish = "lyon"}));
}

TEST(Terms, ARequestExpires) {
    SiteState paris = site_named("paris");
    paris.requested = WallTime();
    EXPECT_TRUE(drop_outdated_requests(paris, {}, WallTime() + std::chrono::minutes(10)).requested);
    EXPECT_FALSE(drop_outdated_requests(paris, {}, WallTime() + std::chrono::minutes(11)).requested);
}

TEST(Terms, AddressesOfPodsThatAreGoneDoNotPileUp) {
    SiteState paris = site_named("paris");
    for (int pod = 0; pod < 100; ++pod)
        paris = note_other_site(paris, {.addresses = {"service", std::to_string(pod)}});
    EXPECT_EQ(paris.addresses.size(), 12U);
    EXPECT_EQ(paris.addresses.front(), "service");
    EXPECT_EQ(paris.addresses.back(), "99");
}

}  // namespace
}  // namespace pgherd::site
