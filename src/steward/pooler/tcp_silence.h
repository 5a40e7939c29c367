// Asks the kernel whether the peer of another process's TCP connection has stopped acknowledging data.
//
// A peer that merely does not read still answers the kernel's window probes, and so does not count as silent.
// TCP_USER_TIMEOUT makes no such distinction. The query (sock_diag) needs no privileges.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "lib/base/descriptor.h"
#include "lib/base/endpoint.h"
#include "lib/base/time.h"

namespace pgherd::steward {

class TcpSilence {
  public:
    TcpSilence();

    // The time since the last acknowledgement, if repeated transmissions are unanswered. Otherwise zero, also
    // for an unknown connection and if the kernel has no sock_diag. Both hosts are numeric addresses.
    Duration of(const Endpoint& local, const Endpoint& peer) const;
    // The addresses that are connected to this local port, leave some transmissions unanswered, and have
    // acknowledged nothing on any of their connections to it for this long.
    std::set<std::string> lost_peers(std::uint16_t port, Duration silence) const;

  private:
    Descriptor netlink_;
};

}  // namespace pgherd::steward
