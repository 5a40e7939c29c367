#include "platform/local/pooler_question.h"

#include <gtest/gtest.h>

#include "lib/http/server.h"

namespace pgherd::local {
namespace {

TEST(PoolerQuestion, IsRepeatedUntilTheStewardKnows) {
    for (const bool kept : {false, true}) {
        EventLoop loop;
        std::vector<std::string> reports{kept ? R"({"pooler":{"prepared_statements":true}})"
                                              : R"({"pooler":{"prepared_statements":false}})",
                                         R"({"pooler":{"state":"well"}})",
                                         "no steward has reported to this agent"};
        const HttpHandler agent = [&](const HttpRequest&, std::move_only_function<void(HttpResponse)> reply) {
            reply({.body = reports.back()});
            if (reports.size() > 1) reports.pop_back();
        };
        const auto server = HttpServer::listen(loop, {.listen = {"127.0.0.1", 0}}, agent);
        ASSERT_TRUE(server);
        std::vector<std::optional<bool>> answers;
        const PoolerQuestion question(loop, (*server)->port(),
                                      [&](std::optional<bool> told) { answers.push_back(told); });
        ASSERT_TRUE(loop.run_until([&] { return !answers.empty(); }, std::chrono::seconds(10)));
        EXPECT_EQ(answers, std::vector<std::optional<bool>>{kept});
    }
}

}  // namespace
}  // namespace pgherd::local
