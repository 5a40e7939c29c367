// This machine's addresses, and which of them the cluster uses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::machine {

struct Interface {
    std::string name;
    std::string address;
    std::string network;  // ADDRESS/BITS
};

// Without loopback and link-local addresses.
std::vector<Interface> own_interfaces();
// Whether one of this machine's interfaces has the address.
bool has_address(const std::string& address);
// The address from which this machine would connect to that one. It sends nothing. Empty if there is no
// route.
std::string address_towards(const std::string& address);
// The one with the address `wanted`. If that is empty, the only plausible one: a guess between a public and a
// private network could expose the cluster.
Result<Interface> choose_interface(const std::vector<Interface>& all, const std::string& wanted);

}  // namespace pgherd::machine
