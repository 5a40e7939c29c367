// Services that come back when somebody deletes them.
//
// The charm makes the Services by which clients find the cluster, and marks them with a label. Juju does not
// hear of them, so it would make a lost one again only minutes later. The pod with the primary sees it at
// once, and puts back what was there, with the address that clients may still know. Nobody else's Services
// are touched.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "cluster/kube_api/api.h"
#include "cluster/kube_api/stream.h"
#include "lib/eventloop/async.h"
#include "lib/json/json.h"

namespace pgherd::container {

class KeptServices {
  public:
    // `owner`: the StatefulSet that they go with. `changed` is called when it is time for a look.
    KeptServices(EventLoop& loop, kube::Api& api, std::string owner, std::function<void()> changed);
    ~KeptServices() { rest(); }
    KeptServices(const KeptServices&) = delete;
    KeptServices& operator=(const KeptServices&) = delete;

    // Puts back what is missing since the last look.
    Async<void> look();
    // Another member looks after them from now on.
    void rest();

  private:
    Async<bool> owner_stays();
    Async<void> put_back(const JsonObject& service);
    Async<JsonObject> call(std::string method, std::string path, std::string body = {});

    EventLoop& loop_;
    kube::Api& api_;
    const std::string owner_;
    const std::string path_;
    std::function<void()> changed_;
    std::map<std::string, JsonObject> known_;  // by name, as they were last seen
    std::shared_ptr<kube::Stream> changes_;
    bool allowed_ = true;  // Other habitats do not let their members see Services.
};

}  // namespace pgherd::container
