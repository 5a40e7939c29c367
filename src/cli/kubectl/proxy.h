// The Kubernetes API, by way of `kubectl proxy`.
//
// The proxy lends the user's rights to whoever connects. So it listens on a Unix socket in a private
// directory, and both are removed as soon as this process has opened the socket's file.
#pragma once

#include <memory>
#include <string>

#include "cli/kubectl/child.h"
#include "cluster/model/agent_config.h"
#include "lib/http/client.h"
#include "lib/json/json.h"

namespace pgherd::kubectl {

class Proxy {
  public:
    static Result<std::unique_ptr<Proxy>> open(KubectlOptions options);
    Proxy(KubectlOptions options, std::unique_ptr<Child> child, Descriptor socket, Descriptor kubeconfig);

    // They always name the namespace.
    const KubectlOptions& options() const { return options_; }
    // For a store that goes through this proxy.
    StoreConfig store() const;

    // `resource` is below the namespace: "pods/a/log". Errors: not_found, denied, timeout, unavailable.
    Result<std::string> text(const std::string& resource, std::string_view group = "api/v1");
    Result<JsonObject> object(const std::string& resource, std::string_view group = "api/v1");

  private:
    KubectlOptions options_;
    std::unique_ptr<Child> child_;
    Descriptor socket_;
    Descriptor kubeconfig_;
    EventLoop loop_;
    HttpClient client_{loop_};
};

}  // namespace pgherd::kubectl
