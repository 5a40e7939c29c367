// A port of a pod on this machine's loopback address, by `kubectl port-forward`.
//
// kubectl ends, with all of its connections, when the pod resets one of them. PostgreSQL does so at the end
// of a session with TLS, so psql's \connect would lose its new session. A Relay gives each connection a
// kubectl of its own.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "cli/kubectl/child.h"

namespace pgherd::kubectl {

struct PodPort {
    std::string pod;
    std::uint16_t port = 0;

    auto operator<=>(const PodPort&) const = default;
};

struct Forwarding {
    std::unique_ptr<Child> child;
    std::uint16_t local_port = 0;
};

Result<Forwarding> forward_port(const KubectlOptions& options, const PodPort& target);
// Fails only if Kubernetes says that the user may not forward the ports of this pod.
Status check_right_to_forward(const KubectlOptions& options, const std::string& pod);

// It is a process of its own, and lives as a Child does.
class Relay {
  public:
    // The forwarding for the first connection is opened here, so that the caller learns why it fails.
    static Result<std::unique_ptr<Relay>> start(const KubectlOptions& options, const PodPort& target);
    Relay(int pid, std::uint16_t local_port, Forwarding first)
        : pid_(pid), local_port_(local_port), first_(std::move(first)) {}
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;
    ~Relay();

    std::uint16_t local_port() const { return local_port_; }

  private:
    int pid_;
    std::uint16_t local_port_;
    Forwarding first_;
};

}  // namespace pgherd::kubectl
