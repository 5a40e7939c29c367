#include "agent/brain/gateways.h"

#include <gtest/gtest.h>

#include "agent/brain/rest_bodies.h"
#include "cluster/spec/care.h"
#include "postgres/scram/scram.h"
#include "rest_state.h"

namespace pgherd::agent {
namespace {

using namespace std::chrono_literals;

class GatewaysTest : public ::testing::Test {
  protected:
    GatewaysTest() { gateways_.configure({.gateway = {.enabled = true, .drain = 3s}}); }
    void report(const std::string& name, bool ready) {
        ASSERT_TRUE(gateways_.take({.name = name, .ready = ready}, "10.0.0.9", now_, memory_));
    }
    void begin_wait() {
        now_ += 1s;
        memory_ = {.poolers_asked = now_};
    }
    Duration patience() const { return gateways_.patience(memory_); }

    Gateways gateways_;
    ha::Memory memory_;
    Instant now_ = kNow;
};

TEST_F(GatewaysTest, AreWaitedForUntilTheLastOneIsReady) {
    EXPECT_EQ(patience(), 0s);
    report("g1", false);
    report("g2", false);
    EXPECT_EQ(patience(), 4s);
    begin_wait();
    report("g1", true);
    EXPECT_EQ(patience(), 4s);
    report("g2", true);
    report("g1", true);
    EXPECT_EQ(patience(), 0s);
    report("g2", false);
    EXPECT_EQ(patience(), 4s);
}

TEST_F(GatewaysTest, GetMoreTimeWhileTheyAreReadingIdleSessions) {
    const auto reads_after = [&](Duration time) {
        EXPECT_TRUE(gateways_.take({.name = "g1", .busy = true}, "10.0.0.9", now_ + time, memory_));
        return patience();
    };
    begin_wait();
    EXPECT_EQ(reads_after(1s), 4s);
    EXPECT_EQ(reads_after(7s), 8s);
    EXPECT_EQ(reads_after(60s), 19s);
    now_ += 60s;
    begin_wait();
    EXPECT_EQ(patience(), 4s);
}

TEST_F(GatewaysTest, GetTimeToPrepareUnlessTheyAreTooOldForThat) {
    const auto say = [&](const std::string& name, bool prepared) {
        EXPECT_TRUE(gateways_.take({.name = name, .prepared = prepared}, "10.0.0.9", now_, memory_));
        return gateways_.preparation_patience(memory_);
    };
    report("old", false);
    EXPECT_EQ(gateways_.preparation_patience(memory_), 0s);
    EXPECT_EQ(say("g1", true), 4s);
    memory_.preparation = {now_, now_};
    EXPECT_EQ(say("g1", true), 4s) << "that report may have been sent for the previous stop";
    EXPECT_EQ(say("g1", false), 4s);
    EXPECT_EQ(say("g1", true), 0s);
}

TEST_F(GatewaysTest, CountInADryRunOnlyIfTheyHavePreparedForIt) {
    const api::Forecast forecast{.sessions = {.moved = 3}};
    const auto say = [&](const std::string& name, bool prepared) {
        EXPECT_TRUE(gateways_.take({.name = name, .prepared = prepared, .forecast = forecast}, "10.0.0.9",
                                   now_, memory_));
    };
    say("early", true);
    say("g1", false);
    gateways_.begin_dry_run(MemberName("c2"), now_);
    say("g1", true);
    EXPECT_FALSE(gateways_.entries().at("g1").report.forecast) << "everybody may read the reports";
    const api::DryRunResult result = gateways_.end_dry_run();
    EXPECT_EQ(result.gateways.at("g1"), forecast);
    EXPECT_FALSE(result.gateways.at("early"));
}

TEST_F(GatewaysTest, OfAnApplicationNeitherCrowdOutOthersNorFailTheStatusNorGetCancelRequests) {
    const auto add = [&](std::size_t number) {
        return gateways_.take({.name = fmt::format("app/{}", number),
                               .user = "app",
                               .port = 7432,
                               .listens = number == 0,
                               .trouble = "no login"},
                              "10.0.0.9", now_, memory_);
    };
    for (std::size_t number = 0; number < Gateways::kMaxGateways; ++number) ASSERT_TRUE(add(number));
    EXPECT_FALSE(add(Gateways::kMaxGateways));
    report("g1", false);
    EXPECT_EQ(gateways_.troubles(), "");
    EXPECT_TRUE(gateways_.warnings().contains("gateway app/0 cannot serve clients"));
    const std::vector<api::GatewayPeer> peers = gateways_.peers_of("g1", memory_);
    ASSERT_EQ(peers.size(), 1);
    EXPECT_EQ(peers.front().port, 0);
}

TEST_F(GatewaysTest, HaveNoPasswordForAUserWhoMayNotLogIn) {
    const std::string verifier = scram_verifier("secret", "salt").value();
    gateways_.configure({.users = {{"app", {.password = verifier}},
                                   {"dropped", {.password = verifier, .absent = true}},
                                   {"locked", {.password = verifier, .login = false}},
                                   {"without", {}}}});
    EXPECT_NE(gateways_.password_of("app"), "");
    for (const char* user : {"dropped", "locked", "without", "unknown", ""})
        EXPECT_EQ(gateways_.password_of(user), "") << user;
}

TEST_F(GatewaysTest, AreNotWaitedForAgainIfTheyWereSilentDuringThePreparation) {
    ASSERT_TRUE(gateways_.take({.name = "dead", .port = 7432, .prepared = false}, "10.0.0.9", now_, memory_));
    begin_wait();
    EXPECT_EQ(patience(), 4s);
    EXPECT_EQ(gateways_.peers_of("g1", memory_).size(), 1);
    memory_.preparation = {now_, now_};
    EXPECT_EQ(patience(), 0s);
    EXPECT_TRUE(gateways_.peers_of("g1", memory_).empty());
}

TEST_F(GatewaysTest, AreReadyForOneStopOnly) {
    begin_wait();
    report("g1", true);
    memory_.poolers_done = now_;
    EXPECT_EQ(patience(), 4s);
    begin_wait();
    EXPECT_EQ(patience(), 4s);
    report("g1", true);
    EXPECT_EQ(patience(), 4s) << "that report may have been sent for the previous stop";
    report("g1", false);
    report("g1", true);
    EXPECT_EQ(patience(), 0s);
}

TEST_F(GatewaysTest, AreNotReadyBeforeTheWaitHasBegun) {
    report("g1", true);
    EXPECT_EQ(patience(), 4s);
    begin_wait();
    EXPECT_EQ(patience(), 4s);
}

TEST_F(GatewaysTest, AreForgottenWhenTheyLeaveOrMissTwoReports) {
    report("g1", false);
    report("g2", false);
    ASSERT_TRUE(gateways_.take({.name = "g1", .leaving = true}, "", now_, memory_));
    gateways_.forget_silent(now_ + 37s);
    EXPECT_EQ(gateways_.summary(), "1 gateway with 0 clients");
    gateways_.forget_silent(now_ + 38s);
    EXPECT_EQ(patience(), 0s);
}

TEST_F(GatewaysTest, MayChangeTheirAddressButNotShareAName) {
    const auto report_from = [this](const std::string& host) {
        ASSERT_TRUE(gateways_.take({.name = "g1", .port = 7432}, host, now_, memory_));
    };
    report_from("10.0.0.8");
    report_from("10.0.0.9");
    EXPECT_EQ(gateways_.troubles(), "");
    report_from("10.0.0.8");
    EXPECT_EQ(gateways_.troubles(),
              "the gateways at 10.0.0.8:7432 and 10.0.0.9:7432 are both named g1, so a switchover may end "
              "sessions");
    now_ += Gateways::kLongestSilence + 1s;
    report_from("10.0.0.8");
    gateways_.forget_silent(now_);
    EXPECT_EQ(gateways_.troubles(), "");
}

TEST_F(GatewaysTest, AreLimitedInNumber) {
    for (std::size_t i = 0; i < Gateways::kMaxGateways; ++i) report(fmt::format("g{}", i), false);
    EXPECT_FALSE(gateways_.take({.name = "one more"}, "", now_, memory_));
    report("g0", false);
    EXPECT_EQ(gateways_.entries().size(), Gateways::kMaxGateways);
}

AgentState with_gateways(AgentState state, const std::string& trouble = "") {
    state.steward.report.duties = {
        {.name = "pooler_login", .state = api::DutyState::well, .login = "login_1"}};
    const api::GatewayReport first{.name = "g1",
                                   .port = 7432,
                                   .listens = true,
                                   .trouble = trouble,
                                   .clients = 40,
                                   .sessions = {.moved = 7, .ended = {{"advisory_lock", 2}}}};
    EXPECT_TRUE(state.gateways.take(first, "10.1.0.1", kNow, {}));
    EXPECT_TRUE(state.gateways.take({.name = "g2", .port = 7434, .clients = 8}, "10.1.0.2", kNow, {}));
    return state;
}

TEST(RestGateway, AnyMemberAnswersWithTheOtherGatewaysAndTheLogin) {
    Api api(with_gateways(replica()));
    api.peer = "10.1.0.2";
    api.from_this_machine = false;
    const HttpResponse answer = api.ask("PUT", "/gateway", R"({"name":"g2","port":7434})");
    EXPECT_EQ(answer.status, 200);
    EXPECT_EQ(answer.body,
              R"({"peers":[{"name":"g1","host":"10.1.0.1","port":7432,"listens":true}],"login":"login_1"})");
    EXPECT_EQ(api.commands.calls, std::vector<std::string>{"gateway g2 at 10.1.0.2"});
    const Json listed = api.json("/gateway").at("gateways").at(0);
    EXPECT_EQ(listed.at("host"), "10.1.0.1");
    EXPECT_EQ(listed.at("clients"), 40);
}

TEST(RestGateway, RefusesBadReports) {
    Api api(primary());
    for (const char* body : {"", "[]", "{}", R"({"name":[7]})", R"({"name":"a\nb"})"})
        EXPECT_EQ(api.ask("PUT", "/gateway", body).status, 400) << body;
    const api::GatewayReport large{.name = "g1", .trouble = std::string(Gateways::kMaxReportBytes, 'x')};
    EXPECT_EQ(api.ask("PUT", "/gateway", write_json(large)).status, 413);
    api.state.config.restapi.username = "admin";
    EXPECT_EQ(api.ask("PUT", "/gateway", R"({"name":"g1"})").status, 401);
    EXPECT_TRUE(api.commands.calls.empty());
}

TEST(RestGateway, OnlyTheLeaderExportsTheirMetrics) {
    const std::string text = Api(with_gateways(primary(), "no login")).ask("GET", "/metrics").body;
    for (const char* line : {R"(pgherd_gateway_clients{scope="demo",name="c1",gateway="g1"} 40)",
                             R"(pgherd_gateway_trouble{scope="demo",name="c1",gateway="g1"} 1)",
                             R"(pgherd_gateway_trouble{scope="demo",name="c1",gateway="g2"} 0)",
                             R"(pgherd_gateway_sessions_moved_total{scope="demo",name="c1",gateway="g1"} 7)",
                             R"(_ended_total{scope="demo",name="c1",gateway="g1",reason="advisory_lock"} 2)",
                             R"(_ended_total{scope="demo",name="c1",gateway="g2",reason="server_lost"} 0)"})
        EXPECT_TRUE(text.contains(line)) << line;
    EXPECT_FALSE(Api(with_gateways(replica())).ask("GET", "/metrics").body.contains("pgherd_gateway_"));
}

std::string gateways_check(const AgentState& state) {
    std::string text;
    for (const health::Check& check : own_checks(state))
        if (check.name == "gateways")
            text += fmt::format("{} {}{}", to_string(check.level), check.text,
                                check.hint.contains("-s gateway") ? " (hint)" : "");
    return text;
}

TEST(RestGateway, TheLeaderHasACheckOfThem) {
    EXPECT_EQ(gateways_check(with_gateways(primary())), "OK 2 gateways with 48 clients");
    EXPECT_EQ(gateways_check(with_gateways(primary(), "no login")),
              "FAILED gateway g1 cannot serve clients: no login (hint)");
    EXPECT_EQ(gateways_check(with_gateways(replica(), "no login")), "");
    AgentState state = with_gateways(primary());
    state.gateways.forget_all();
    EXPECT_EQ(gateways_check(state), "");
    state.gateways.configure({.gateway = {.enabled = true}});
    EXPECT_EQ(gateways_check(state), "OK no gateway is reporting");
}

}  // namespace
}  // namespace pgherd::agent
