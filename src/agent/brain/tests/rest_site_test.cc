// The routes below /site: what is refused, and who may call them.
#include <gtest/gtest.h>

#include "agent/brain/own_health.h"
#include "rest_state.h"

namespace pgherd::agent {
namespace {

TEST(RestSite, APausedMemberSaysThatTheOtherSiteHasBeenPromoted) {
    AgentState state = primary();
    state.seen.config.pause = true;
    state.seen.pg.postmaster = Postmaster::stopped;
    state.seen.config.site = {.name = "paris", .other = "lyon", .term = {.primary = "paris"}};
    EXPECT_FALSE(own_troubles(state).contains("site"));
    state.seen.config.site->rival = SiteTerm{.number = 2, .primary = "lyon"};
    EXPECT_TRUE(own_troubles(state).contains("site"));
}

TEST(RestSite, AFailoverNeedsItsTerm) {
    Api api{primary()};
    for (const char* body : {"", "{}", R"({"term":"next"})", R"({"term":-2})"})
        EXPECT_EQ(api.ask("POST", "/site/failover", body).status, 400) << body;
    api.ask("POST", "/site/failover", R"({"term":2})");
    EXPECT_EQ(api.commands.calls, std::vector<std::string>{"site failover 2"});
}

TEST(RestSite, ARepeatedSwitchoverDoesNotSwitchBack) {
    Api api{primary()};
    api.state.seen.config.site = SiteState{.name = "paris", .other = "lyon", .term = {.primary = "lyon"}};
    EXPECT_EQ(api.ask("POST", "/site/switchover", R"({"to":"lyon"})").status, 200);
    EXPECT_EQ(api.ask("POST", "/site/switchover", R"({"to":"nice"})").status, 400);
    EXPECT_TRUE(api.commands.calls.empty());
    api.ask("POST", "/site/switchover", R"({"to":"paris"})");
    EXPECT_EQ(api.commands.calls, std::vector<std::string>{"site switchover true"});
}

TEST(RestSite, OnlyTheLeaderSaysThatASwitchoverIsDone) {
    Api api{replica()};
    api.state.seen.config.site = SiteState{.name = "paris", .other = "lyon", .term = {.primary = "paris"}};
    EXPECT_FALSE(api.ask("POST", "/site/switchover", R"({"to":"paris"})").body.contains("already"));
}

TEST(RestSite, OnlyTheSealedExchangeNeedsNoPassword) {
    Api api{primary()};
    api.state.config.restapi.username = "admin";
    api.state.config.restapi.password = "sesame";
    for (const char* path : {"/site", "/site/join", "/site/switchover", "/site/failover"})
        EXPECT_EQ(api.ask("POST", path, "{}").status, 401) << path;
    EXPECT_EQ(api.ask("DELETE", "/site").status, 401);
    api.ask("POST", "/site/exchange", "sealed");
    EXPECT_EQ(api.commands.calls, std::vector<std::string>{"exchange sealed"});
}

}  // namespace
}  // namespace pgherd::agent
