// The way to the members of a cluster: `kubectl port-forward` to their ports, and the API for their logs.
//
// Forwardings are opened and Secrets are read when a verb first needs them, so a verb takes no right that it
// does not use. A forwarded port has another address than the pod, so certificates are verified by their CA.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cli/ctl/detour.h"
#include "cli/kubectl/forwarding.h"
#include "cli/kubectl/objects.h"
#include "cli/kubectl/pod_log.h"
#include "cli/kubectl/proxy.h"

namespace pgherd::kubectl {

class Pods final : public ctl::Detour {
  public:
    Pods(Proxy& proxy, Cluster cluster, bool insecure)
        : proxy_(proxy), cluster_(std::move(cluster)), insecure_(insecure) {}

    Result<Credentials> superuser();

    Result<HttpClientResponse> call(const Member& member, const api::Request& call) override;
    Status lead_to_postgres(const ClusterView& view, Member& member, Credentials& login) override;
    std::vector<std::string> members() const override { return cluster_.pods; }
    ctl::ReadLines service_reader(const std::string& member, const std::string& service) override;

  private:
    struct Secrets {
        std::string rest_password;
        std::string superuser_password;
        std::string authorities;  // PEM
        std::string unread;       // why the Secret of the volume `tls` could not be read, if it may exist
    };
    struct RestPort {
        Forwarding forwarding;
        std::string host;  // of the pod; a new pod of the same name has another one
        Instant used;
    };

    Result<Secrets> read_secrets();
    const Result<Secrets>& secrets();
    MemberClient& client();
    Result<std::uint16_t> rest_port(const PodPort& target, const std::string& host);

    Proxy& proxy_;
    Cluster cluster_;
    bool insecure_;
    std::optional<Result<Secrets>> secrets_;
    Descriptor authorities_;  // for libpq, which takes only a file
    std::unique_ptr<Relay> relay_;
    std::map<PodPort, RestPort> rest_ports_;
    std::map<std::string, PodLog> logs_;
    EventLoop loop_;
    std::optional<MemberClient> client_;
};

}  // namespace pgherd::kubectl
