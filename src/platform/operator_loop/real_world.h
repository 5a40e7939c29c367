// The Kubernetes API and the members of one cluster, over the network.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/client/member_client.h"
#include "platform/operator_loop/world.h"

namespace pgherd::kube_operator {

class RealWorld final : public World {
  public:
    // `changed` is called when a member reports a change. Without it, their events are not followed.
    RealWorld(EventLoop& loop, kube::Api& api, std::function<void()> changed = {});

    Async<JsonObject> call(kube::Request request) override;
    void follow_secrets(std::set<std::string> names) override { secrets_ = std::move(names); }
    void meet(Contact contact) override;
    Async<HttpClientResponse> ask(std::string api_url, std::string method, std::string route,
                                  std::string body, Duration limit) override;
    std::optional<JsonArray> problems() override;

    bool follows_secret(const std::string& name) const { return secrets_.contains(name); }
    // Whether a member's GET /mark differs from the last time. The events of one member do not tell of the
    // duties of the others. `plain`: a client that keeps no connections, since they would cost memory.
    asio::awaitable<bool> marks_have_changed(HttpClient& plain);

  private:
    void take(const ServerEvent& event);

    EventLoop& loop_;
    kube::Api& api_;
    std::function<void()> changed_;
    std::set<std::string> secrets_;
    Contact contact_;
    std::unique_ptr<MemberClient> members_;
    std::optional<JsonArray> problems_;
    std::string marks_;
};

}  // namespace pgherd::kube_operator
