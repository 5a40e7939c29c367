#include "platform/local/steward_question.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd::local {
namespace {

constexpr Duration kPoolerPatience = std::chrono::seconds(10);
constexpr Duration kUsersPatience = std::chrono::seconds(30);
constexpr Duration kDurabilityPatience = std::chrono::seconds(3);  // a warning that lasts is a true one
constexpr Duration kAskAgain = std::chrono::milliseconds(50);

}  // namespace

StewardQuestion::StewardQuestion(EventLoop& loop, std::vector<LocalMember> members, Topics topics,
                                 Instant deadline, std::function<void(const Answer&)> done)
    : loop_(loop),
      client_(loop),
      members_(std::move(members)),
      topics_(std::move(topics)),
      deadline_(deadline),
      began_(loop.clock().now()),
      done_(std::move(done)) {
    ask();
}

void StewardQuestion::ask() {
    client_.request(
        "GET", fmt::format("http://127.0.0.1:{}/steward", members_[asked_].rest_port), {}, {}, deadline_,
        [this](const Result<HttpClientResponse>& response) { take(response ? response->body : ""); });
}

// A PgBouncer that has a file of passwords gets them a moment after PostgreSQL. A duty that fails is not
// waited for, because `ctl status` reports it.
bool StewardQuestion::lacks_users(const api::StewardReport& report) const {
    const auto lacks_one = [this](const std::vector<std::string>& known) {
        return std::ranges::any_of(
            topics_.users, [&](const std::string& user) { return std::ranges::count(known, user) == 0; });
    };
    const api::DutyReport& accounts = report.duty("accounts");
    const api::DutyReport& pooler = report.duty("pooler");
    if (accounts.fails()) return false;
    if (members_[asked_].name == topics_.leader &&
        lacks_one(accounts.users.value_or(std::vector<std::string>())))
        return true;
    return pooler.users && !pooler.fails() && lacks_one(*pooler.users);
}

void StewardQuestion::take(const std::string& body) {
    const auto report = parse_as<api::StewardReport>(body).value_or(api::StewardReport{});
    const api::DutyReport& gateway = report.duty("gateway");
    if (asked_ == 0) answer_.prepared_statements = report.duty("pooler").prepared_statements;
    const Instant next = loop_.clock().now() + kAskAgain;
    const bool lacks_login = topics_.gateway && gateway.login.empty();
    const Duration waited = next - began_;
    const bool awaits =
        (lacks_login && !gateway.fails()) ||
        (topics_.pooler && !answer_.prepared_statements && asked_ == 0 && waited < kPoolerPatience) ||
        (topics_.durability && report.duty("durability").warning && waited < kDurabilityPatience) ||
        (lacks_users(report) && waited < kUsersPatience);
    if (awaits && next < deadline_) {
        again_ = loop_.clock().call_at(next, [this] { ask(); });
        return;
    }
    if (lacks_login)
        answer_.gateway_trouble = fmt::format("{}: {}", members_[asked_].name,
                                              gateway.fails() ? gateway.text : "no login has succeeded yet");
    const bool asks_all = topics_.gateway || topics_.durability || !topics_.users.empty();
    if (lacks_login || !asks_all || ++asked_ == members_.size()) return done_(answer_);
    ask();
}

}  // namespace pgherd::local
