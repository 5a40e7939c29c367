// The Peers port of one member: a question goes over the simulated network to the other agent's own REST API
// and is read with the codec, so that the simulator also exercises what is said, not only that something is
// said.
#pragma once

#include <functional>
#include <optional>

#include "cluster/ports/peers.h"
#include "lib/ports/http.h"
#include "sim/clock.h"
#include "sim/gate.h"
#include "sim/network.h"

namespace pgherd::sim {

// The REST API of a member. It answers at once, later, or never (if the brain is stopped). False: the
// connection was refused.
using Rest =
    std::function<bool(int member, HttpRequest request, std::move_only_function<void(HttpResponse)> reply)>;

class SimPeers final : public Peers {
  public:
    SimPeers(VirtualClock& clock, Network& network, int member, int members, GatePtr gate, Rest rest)
        : clock_(clock),
          network_(network),
          member_(member),
          members_(members),
          gate_(std::move(gate)),
          rest_(std::move(rest)) {}

    void ask(const std::string& api_url, Instant deadline, Done<PeerStatus> done) override;
    void identify(const std::string& api_url, Instant deadline, Done<PeerAgent> done) override;
    void failsafe(const std::string& api_url, FailsafeMessage message, Instant deadline,
                  Done<FailsafeAnswer> done) override;
    void upgrade_piece(const std::string& api_url, const std::string& secret, std::size_t number,
                       Instant deadline, Done<std::string> done) override;
    void tell_site(const std::string& api_url, std::string message, Instant deadline,
                   Done<std::string> done) override;
    std::unique_ptr<Listening> listen(const std::string& api_url, std::function<void()> heard,
                                      Done<void> ended) override;

  private:
    struct Signs;
    void next_sign(const std::weak_ptr<Signs>& listener);
    void post(const std::string& api_url, std::string path, std::string body, Instant deadline,
              Done<std::string> done);
    void send(const std::string& api_url, HttpRequest request, Instant deadline, Done<HttpResponse> done,
              std::optional<Duration> delay = {});

    VirtualClock& clock_;
    Network& network_;
    int member_;
    int members_;
    GatePtr gate_;
    Rest rest_;
};

}  // namespace pgherd::sim
