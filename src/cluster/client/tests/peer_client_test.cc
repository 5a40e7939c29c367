// What is asked of other members, and what their answers mean.
#include "cluster/client/peer_client.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/patroni/peer.h"
#include "lib/http/server.h"

namespace pgherd {
namespace {

constexpr Duration kLimit = std::chrono::seconds(10);

TEST(HttpPeers, AskAndPassOnTheFailsafeMessage) {
    std::string authorization;
    const auto answer = [&](HttpRequest request, std::move_only_function<void(HttpResponse)> respond) {
        authorization = request.headers["authorization"];
        if (request.path == "/patroni")
            return respond(
                {503,
                 R"({"state":"running","role":"replica","timeline":3,"xlog":{"received_location":100,"replayed_location":90},)"
                 R"("database_system_identifier":"7","patroni":{"version":"4.1.4","scope":"demo","name":"c3"}})",
                 "application/json",
                 {}});
        if (request.path == "/failsafe" && request.body.find("\"name\":\"m1\"") != std::string::npos)
            return respond({200, "Accepted", "text/html",
                            failsafe_answer_headers({Lsn{4711}, true, {MemberName("c3"), "demo", {}}})});
        if (request.path == "/failsafe" && request.body.find("\"name\":\"m3\"") != std::string::npos)
            return respond({503, "try later", "text/html", {}});
        respond({500, "I am not sure", "text/html", {}});
    };
    EventLoop loop;
    const auto server = HttpServer::listen(loop, {.listen = {"127.0.0.1", 0}}, HttpHandler(answer));
    ASSERT_TRUE(server) << server.error().message;
    const std::string url = fmt::format("http://127.0.0.1:{}/patroni", (*server)->port());
    HttpPeers peers(loop, {.username = "u", .password = "p"});
    std::optional<Result<PeerStatus>> status;
    std::optional<Result<FailsafeAnswer>> accepted, refused, broken;
    const Instant deadline = loop.clock().now() + kLimit;
    peers.ask(url, deadline, [&](auto result) { status = std::move(result); });
    peers.failsafe(url, {MemberName("m1"), "postgres://x", "http://x", {}}, deadline,
                   [&](auto result) { accepted = std::move(result); });
    peers.failsafe(url, {MemberName("m2"), "postgres://x", "http://x", {}}, deadline,
                   [&](auto result) { refused = std::move(result); });
    peers.failsafe(url, {MemberName("m3"), "postgres://x", "http://x", {}}, deadline,
                   [&](auto result) { broken = std::move(result); });
    ASSERT_TRUE(loop.run_until([&] { return status && accepted && refused && broken; }, kLimit));
    ASSERT_TRUE(*status) << status->error().message;
    EXPECT_EQ((*status)->position, (WalPosition{Timeline{3}, Lsn{100}}));
    EXPECT_EQ((*status)->from, (PeerIdentity{MemberName("c3"), "demo", SystemId(7)}));
    ASSERT_TRUE(*accepted) << accepted->error().message;
    EXPECT_EQ((*accepted)->position, Lsn{4711});
    EXPECT_TRUE((*accepted)->voted);
    EXPECT_EQ((*accepted)->from, (PeerIdentity{MemberName("c3"), "demo", {}}));
    ASSERT_FALSE(*refused);
    EXPECT_EQ(refused->error().code, ErrorCode::conflict) << "the agent itself says no";
    ASSERT_FALSE(*broken);
    EXPECT_EQ(broken->error().code, ErrorCode::unavailable) << "it may be anybody";
    EXPECT_EQ(authorization, "Basic dTpw");
}

TEST(HttpPeers, PassOnTheQueryOfAQuestion) {
    std::optional<bool> by_candidate;
    const auto answer = [&](const HttpRequest& request, std::move_only_function<void(HttpResponse)> respond) {
        by_candidate = request.path == "/patroni" && request.parameter("candidate");
        respond({503, "{}", "application/json", {}});
    };
    EventLoop loop;
    const auto server = HttpServer::listen(loop, {.listen = {"127.0.0.1", 0}}, HttpHandler(answer));
    ASSERT_TRUE(server) << server.error().message;
    HttpPeers peers(loop, {});
    peers.ask(fmt::format("http://127.0.0.1:{}/patroni?candidate=yes", (*server)->port()),
              loop.clock().now() + kLimit, [](const auto&) {});
    ASSERT_TRUE(loop.run_until([&] { return by_candidate.has_value(); }, kLimit));
    EXPECT_EQ(by_candidate, true);
}

}  // namespace
}  // namespace pgherd
