// Whether a TCP port of this machine is in use, and by whom.
//
// The test is a bind() without listen(), which does not disturb a server that is starting at the same moment.
// /proc names the holder: the process if this user may see its descriptors, and otherwise its user.
#pragma once

#include <cstdint>
#include <string>

#include <sys/types.h>

#include "lib/base/endpoint.h"
#include "lib/base/result.h"

namespace pgherd {

struct PortUse {
    // If the addresses of a host differ, the last of these states counts.
    enum class State : std::uint8_t { unknown, own, free, taken };
    State state = State::unknown;
    std::string text;  // if taken: "port 6432 is in use by another program: pgbouncer (pid 812)"
};

// `server` is the process that should be listening there, or 0 for none. An empty host or "*" means all
// addresses. Resolving a host name may block.
PortUse examine_port(const Endpoint& listen, pid_t server = 0);

// Fails with ErrorCode::unavailable if the port is known to be taken.
Status check_port_not_taken(const Endpoint& listen);

}  // namespace pgherd
