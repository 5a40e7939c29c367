// Major upgrades over the REST API: what is refused, and what is shown.
#include <gtest/gtest.h>

#include "agent/brain/upgrades.h"
#include "rest_state.h"

namespace pgherd::agent {
namespace {

TEST(RestUpgrade, AMistakeBeginsNoUpgrade) {
    Api api{AgentState{}};
    for (const char* body : {"", "{}", R"({"to":"new"})", R"({"to":-18})", R"({"to":18,"chek":true})",
                             R"({"to":18,"check":"maybe"})", R"({"to":18,"bin_dir":"bin"})"})
        EXPECT_EQ(api.ask("POST", "/upgrade", body).status, 400) << body;
    EXPECT_TRUE(api.commands.calls.empty());
    api.ask("POST", "/upgrade", R"({"to":18,"check":true,"bin_dir":"/opt/18"})");
    EXPECT_EQ(api.commands.calls, std::vector<std::string>{"upgrade to=18 bin_dir=/opt/18 check=true"});
}

TEST(RestUpgrade, ShowsThePhaseButNotTheSecretAndKeepsAStoppedMemberReady) {
    Api api{AgentState{}};
    ClusterView view = three_members();
    api.state.seen.cluster = std::make_shared<ClusterView>(view);
    EXPECT_EQ(api.status("/upgrade"), 404);
    EXPECT_EQ(api.status("/readiness"), 503);
    view.upgrade = UpgradeRecord{.phase = UpgradePhase::copy, .from = 15, .to = 18, .secret = "sesame"};
    api.state.seen.cluster = std::make_shared<ClusterView>(view);
    EXPECT_EQ(api.json("/upgrade").at("phase"), "copy");
    EXPECT_FALSE(api.ask("GET", "/upgrade").body.contains("sesame"));
    EXPECT_EQ(api.status("/readiness"), 200);
}

TEST(RestUpgrade, NothingElseStopsOrReplacesAServerMeanwhile) {
    Api api{primary()};
    ClusterView view = three_members();
    view.upgrade = UpgradeRecord{.phase = UpgradePhase::stop};
    show(api.state, view);
    for (const char* path : {"/switchover", "/failover", "/restart", "/reinitialize", "/timeline"})
        EXPECT_EQ(api.ask("POST", path, R"({"leader":"c1","candidate":"c2"})").status, 503) << path;
    EXPECT_TRUE(api.commands.calls.empty());
    view.upgrade = UpgradeRecord{.phase = UpgradePhase::rehearse};
    show(api.state, view);
    EXPECT_EQ(api.ask("POST", "/restart", "{}").status, 200);
}

TEST(RestUpgrade, OnlyAWholeClusterOfPgherdBeginsOne) {
    const auto refusal = [](void (*change)(ClusterView&)) {
        ClusterView view = three_members();
        view.config.emplace();
        for (auto& [name, each] : view.members) each.build.emplace();
        change(view);
        return upgrade_refusal(view);
    };
    EXPECT_EQ(refusal([](ClusterView&) {}), "");
    EXPECT_EQ(refusal([](ClusterView& view) { view.upgrade = {.phase = UpgradePhase::failed}; }), "");
    const std::vector<std::pair<std::string, void (*)(ClusterView&)>> cases{
        {"step 1 of 6", [](ClusterView& view) { view.upgrade.emplace(); }},
        {"paused", [](ClusterView& view) { view.config.emplace().pause = true; }},
        {"standby cluster", [](ClusterView& view) { view.config.emplace().standby_cluster.emplace(); }},
        {"no running primary", [](ClusterView& view) { view.leader.reset(); }},
        {"c2 runs Patroni", [](ClusterView& view) { view.members[MemberName("c2")].build.reset(); }},
        {"c3 is not streaming",
         [](ClusterView& view) { view.members[MemberName("c3")].replication_state = ""; }},
        {"c4 is missing", [](ClusterView& view) { view.sync.standbys = {MemberName("c4")}; }}};
    for (const auto& [words, change] : cases) EXPECT_TRUE(refusal(change).contains(words)) << words;
}

}  // namespace
}  // namespace pgherd::agent
