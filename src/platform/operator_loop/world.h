// What a pass needs of the outside: the Kubernetes API, and the members of one cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/member_client.h"
#include "cluster/kube_api/api.h"
#include "lib/eventloop/async.h"
#include "platform/operator/trust.h"

namespace pgherd::kube_operator {

struct Contact {
    std::vector<std::string> api_urls;  // of the members
    Trust trust;
    std::string password;  // of the REST API
};

class World {
  public:
    // `changed` is called when a member reports a change. Without it, their events are not followed.
    World(EventLoop& loop, kube::Api& api, std::function<void()> changed = {});

    Async<JsonObject> call(kube::Request request);
    // A change of these Secrets from now on is a reason for another pass.
    void follow_secrets(std::set<std::string> names) { secrets_ = std::move(names); }
    bool follows_secret(const std::string& name) const { return secrets_.contains(name); }

    // What the operator's watches have heard last, by kind; none = it does not watch. It outlives this
    // object.
    const std::map<Kind, std::int64_t>* heard = nullptr;

    // Comes before ask(), for which any status is an answer.
    void meet(Contact contact);
    Async<api::Reply> ask(std::string api_url, api::Request request);
    std::optional<std::vector<api::ClusterProblem>> problems();  // as in Observed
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
    std::optional<std::vector<api::ClusterProblem>> problems_;
    std::string marks_;
};

}  // namespace pgherd::kube_operator
