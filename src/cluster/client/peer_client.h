// The Peers port over HTTP: the REST API that pgherd members and Patroni's share.
#pragma once

#include "cluster/client/member_client.h"
#include "cluster/ports/peers.h"

namespace pgherd {

class HttpPeers final : public Peers {
  public:
    HttpPeers(EventLoop& loop, const CtlConfig& config)
        : loop_(loop), client_(loop, config), other_site_(loop, {.insecure = true}) {}
    void use_credentials(const CtlConfig& config) { client_.use_credentials(config); }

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
    EventLoop& loop_;
    MemberClient client_;
    // It sends no password and verifies no certificate, as the messages are encrypted with the link's key.
    MemberClient other_site_;
};

}  // namespace pgherd
