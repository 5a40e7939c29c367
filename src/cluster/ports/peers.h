// The other members, asked directly over their REST API. It is Patroni's API, so a member may run Patroni.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/model/peer.h"
#include "lib/base/time.h"
#include "lib/ports/completion.h"

namespace pgherd {

// Ends the listening when destroyed; no callback comes after that.
class Listening {
  public:
    virtual ~Listening() = default;
};

class Peers {
  public:
    virtual ~Peers() = default;
    // `api_url` as published by the member ("http://10.0.0.1:8008/patroni"), with a query if there is one.
    virtual void ask(const std::string& api_url, Instant deadline, Done<PeerStatus> done) = 0;
    // Asks which agent is at this address.
    virtual void identify(const std::string& /*api_url*/, Instant /*deadline*/, Done<PeerAgent> done) {
        done(fail(ErrorCode::invalid, "these members do not identify themselves"));
    }
    // Succeeds only when the peer has accepted; ErrorCode::conflict: it has refused.
    virtual void failsafe(const std::string& api_url, FailsafeMessage message, Instant deadline,
                          Done<FailsafeAnswer> done) = 0;
    // A piece of the catalogs that the leader of a major upgrade offers.
    virtual void upgrade_piece(const std::string&, const std::string& /*secret*/, std::size_t, Instant,
                               Done<std::string> done) {
        done(fail(ErrorCode::invalid, "these members hand over no catalogs"));
    }
    // Sends an encrypted message to a member of the other site, and gives its answer.
    virtual void tell_site(const std::string& /*api_url*/, std::string /*message*/, Instant /*deadline*/,
                           Done<std::string> done) {
        done(fail(ErrorCode::invalid, "these members cannot reach another site"));
    }
    // The agent at this address gives four signs of life a second, and `heard` is called for each. `ended` is
    // called once, when there will be no more of them. Errors: unavailable (nobody listens there), invalid
    // (that agent gives no such signs).
    [[nodiscard]] virtual std::unique_ptr<Listening> listen(const std::string& api_url,
                                                            std::function<void()> heard,
                                                            Done<void> ended) = 0;
};

}  // namespace pgherd
