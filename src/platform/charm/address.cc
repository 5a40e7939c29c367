#include "platform/charm/address.h"

namespace pgherd::charm {

// Some IPv6 clusters give each pod a link-local IPv4 address, for its connections to the outside.
std::string choose_address(const std::vector<std::string>& addresses) {
    for (const bool ipv6 : {false, true})
        for (const std::string& address : addresses)
            if (address.contains(':') == ipv6 && !address.starts_with(ipv6 ? "fe80:" : "169.254."))
                return address;
    return {};
}

}  // namespace pgherd::charm
