#include "platform/local/pooler_question.h"

#include <fmt/format.h>

#include "cluster/api/steward_report.h"

namespace pgherd::local {
namespace {

constexpr Duration kPoolerPatience = std::chrono::seconds(10);
constexpr Duration kAskAgain = std::chrono::milliseconds(50);

std::optional<bool> prepared_statements_in(const std::string& report) {
    return parse_as<api::StewardReport>(report)
        .value_or(api::StewardReport{})
        .duty("pooler")
        .prepared_statements;
}

}  // namespace

PoolerQuestion::PoolerQuestion(EventLoop& loop, std::uint16_t rest_port, Answer answer)
    : loop_(loop),
      client_(loop),
      url_(fmt::format("http://127.0.0.1:{}/steward", rest_port)),
      deadline_(loop.clock().now() + kPoolerPatience),
      answer_(std::move(answer)) {
    ask();
}

void PoolerQuestion::ask() {
    client_.request("GET", url_, {}, {}, deadline_, [this](const Result<HttpClientResponse>& response) {
        const std::optional<bool> told = response ? prepared_statements_in(response->body) : std::nullopt;
        const Instant next = loop_.clock().now() + kAskAgain;
        if (told || next >= deadline_) return answer_(told);
        again_ = loop_.clock().call_at(next, [this] { ask(); });
    });
}

}  // namespace pgherd::local
