#include "platform/operator_loop/world.h"

#include <utility>

#include <fmt/format.h>

#include "lib/http/ask.h"

namespace pgherd::kube_operator {
namespace {

constexpr Duration kApiLimit = std::chrono::seconds(20);
constexpr Duration kMarkLimit = std::chrono::seconds(2);

}  // namespace

World::World(EventLoop& loop, kube::Api& api, std::function<void()> changed)
    : loop_(loop), api_(api), changed_(std::move(changed)) {}

Async<JsonObject> World::call(kube::Request request) {
    co_return co_await api_.call(std::move(request), after(kApiLimit));
}

void World::meet(Contact contact) {
    const bool same_trust =
        contact.trust.ca == contact_.trust.ca && contact.trust.given == contact_.trust.given;
    contact_ = std::move(contact);
    if (!same_trust || contact_.api_urls.empty()) {
        members_.reset();
        problems_.reset();
    }
    if (contact_.api_urls.empty()) return;
    // A certificate that the user gives cannot have the pods' addresses.
    const CtlConfig config{.tls = {.any_host = contact_.trust.given, .ca_data = contact_.trust.ca},
                           .username = "pgherd",
                           .password = contact_.password};
    if (!members_)
        members_ =
            std::make_unique<MemberClient>(loop_, config, [this](const ServerEvent& event) { take(event); });
    members_->use_credentials(config);
    if (changed_) members_->follow(contact_.api_urls);
}

Async<api::Reply> World::ask(std::string api_url, api::Request request) {
    return members_->call(std::move(api_url), std::move(request));
}

std::optional<std::vector<api::ClusterProblem>> World::problems() {
    return members_ && members_->events().connected() ? problems_ : std::nullopt;
}

void World::take(const ServerEvent& event) {
    if (event.type == "positions" || event.type == "decision" || event.type == "order") return;
    api::ClusterSnapshot told;
    api::apply_event(told, event.type, event.data);
    if (event.type == "cluster" || event.type == "problems") problems_ = std::move(told.problems);
    // A member without the store may not know how things are.
    if (told.stale) members_->events().leave();
    changed_();
}

asio::awaitable<bool> World::marks_have_changed(HttpClient& plain) {
    std::string marks;
    for (const std::string& api_url : std::vector(contact_.api_urls)) {
        const std::size_t host = api_url.find(':');
        const std::string url = fmt::format("http{}/mark", api_url.substr(host, api_url.rfind('/') - host));
        const auto mark = co_await pgherd::ask(plain, "GET", url, {}, "", after(kMarkLimit));
        if (!mark) co_return true;
        marks += mark->body;
    }
    co_return std::exchange(marks_, marks) != marks;
}

}  // namespace pgherd::kube_operator
