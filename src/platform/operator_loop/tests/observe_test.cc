#include "platform/operator_loop/observe.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/eventloop/complete.h"
#include "lib/http/server.h"

namespace pgherd::kube_operator {
namespace {

// Asks a member that receives a new configuration after it has answered `requests` requests.
Answers answers_with_change_after(int requests) {
    EventLoop loop;
    const HttpHandler agent = [&](const HttpRequest& request,
                                  std::move_only_function<void(HttpResponse)> reply) {
        const bool changed = requests-- <= 0;
        if (request.path == "/config") return reply({.body = changed ? R"({"ttl":40})" : "{}"});
        if (request.path != "/patroni") return reply({.status = 404});
        reply({.body = fmt::format(R"({{"state":"running","settings_due":{},"patroni":{{"name":"shop-0"}}}})",
                                   changed)});
    };
    const auto server = HttpServer::listen(loop, {.listen = {"127.0.0.1", 0}}, agent).value();
    const std::string url = fmt::format("http://127.0.0.1:{}", server->port());
    kube::Api api(loop, {.servers = {url}}, {});
    World world(loop, api);
    world.meet({.api_urls = {url + "/patroni"}});
    return complete(loop, ask_member(world, url + "/patroni", "shop-0")).value();
}

TEST(AskMember, NeverPairsANewConfigurationWithAnOlderStatus) {
    EXPECT_FALSE(answers_with_change_after(0).config.empty());
    for (int requests = 0; requests <= 3; ++requests) {
        const Answers answers = answers_with_change_after(requests);
        EXPECT_TRUE(answers.config.empty() || answers.status.settings_due) << requests;
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
