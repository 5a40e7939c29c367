// What a pass needs of the outside: the Kubernetes API, and the members of one cluster. Tests replace it.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/kube_api/api.h"
#include "lib/eventloop/async.h"
#include "platform/operator/observed.h"

namespace pgherd::kube_operator {

struct Contact {
    std::vector<std::string> api_urls;  // of the members, as they publish them
    Trust trust;
    std::string password;  // of the REST API
};

class World {
  public:
    virtual ~World() = default;

    virtual Async<JsonObject> call(kube::Request request) = 0;
    // A change of these Secrets from now on causes another pass.
    virtual void follow_secrets(std::set<std::string> names) = 0;

    // Comes before ask(). A change that these members report from now on causes another pass.
    virtual void meet(Contact contact) = 0;
    // Any status is an answer.
    virtual Async<HttpClientResponse> ask(std::string api_url, std::string method, std::string route,
                                          std::string body, Duration limit) = 0;
    virtual std::optional<JsonArray> problems() = 0;  // as in Observed
};

}  // namespace pgherd::kube_operator
