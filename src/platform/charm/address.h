// Which of a pod's addresses the unit publishes.
#pragma once

#include <string>
#include <vector>

namespace pgherd::charm {

// The first IPv4 address that others can reach, or else the first such IPv6 address. Empty: there is none.
// `addresses`: those of all interfaces but loopback, as inet_ntop() writes them.
std::string choose_address(const std::vector<std::string>& addresses);

}  // namespace pgherd::charm
