#include "platform/machine/network.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <memory>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>

#include "lib/base/text.h"
#include "platform/roster/layout.h"

namespace pgherd::machine {
namespace {

namespace ip = boost::asio::ip;

ip::address address_in(const sockaddr* socket) {
    ip::udp::endpoint endpoint;
    std::memcpy(endpoint.data(), socket,
                socket->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
    return endpoint.address();
}

std::string network_of(const ip::address& address, const ip::address& mask) {
    const auto masked = [](auto host, const auto& mask_bytes) {
        auto bytes = host.to_bytes();
        int bits = 0;
        for (std::size_t i = 0; i < bytes.size(); ++i) {
            bytes[i] &= mask_bytes[i];
            bits += std::popcount(mask_bytes[i]);
        }
        return fmt::format("{}/{}", decltype(host)(bytes).to_string(), bits);
    };
    return address.is_v4() ? masked(address.to_v4(), mask.to_v4().to_bytes())
                           : masked(address.to_v6(), mask.to_v6().to_bytes());
}

bool is_for_containers(const Interface& interface) {
    constexpr std::array kPrefixes{"docker", "br-", "virbr", "lxcbr", "lxdbr", "incusbr", "podman", "cni"};
    return std::ranges::any_of(kPrefixes,
                               [&](const char* prefix) { return interface.name.starts_with(prefix); });
}

bool is_ipv6(const Interface& interface) {
    return interface.address.contains(':');
}

}  // namespace

std::vector<Interface> own_interfaces() {
    ifaddrs* first = nullptr;
    if (::getifaddrs(&first) != 0) return {};
    const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(first, ::freeifaddrs);
    std::vector<Interface> all;
    for (const ifaddrs* one = first; one; one = one->ifa_next) {
        const int family = one->ifa_addr && one->ifa_netmask ? one->ifa_addr->sa_family : AF_UNSPEC;
        if ((family != AF_INET && family != AF_INET6) || !(one->ifa_flags & IFF_UP)) continue;
        const ip::address address = address_in(one->ifa_addr);
        const bool link_local =
            address.is_v6() ? address.to_v6().is_link_local() : address.to_string().starts_with("169.254.");
        if (!address.is_loopback() && !link_local)
            all.push_back(
                {one->ifa_name, address.to_string(), network_of(address, address_in(one->ifa_netmask))});
    }
    return all;
}

bool has_address(const std::string& address) {
    return std::ranges::count(own_interfaces(), address, &Interface::address) > 0;
}

std::string address_towards(const std::string& address) {
    boost::system::error_code error;
    boost::asio::io_context context;
    ip::udp::socket socket(context);
    const ip::address target = ip::make_address(address, error);
    if (!error) socket.connect({target, kServicePort}, error);
    return error ? "" : socket.local_endpoint(error).address().to_string();
}

Result<Interface> choose_interface(const std::vector<Interface>& all, const std::string& wanted) {
    if (all.empty())
        return fail("this machine has no network address; use `pgherd up` for a cluster on one machine");
    std::vector<std::string> listed;
    for (const Interface& one : all) listed.push_back(fmt::format("{} ({})", one.address, one.name));
    if (!wanted.empty()) {
        boost::system::error_code error;
        const auto found =
            std::ranges::find(all, ip::make_address(wanted, error).to_string(), &Interface::address);
        if (!error && found != all.end()) return *found;
        return invalid(fmt::format("--address must be one of this machine's IP addresses, not \"{}\": {}",
                                   wanted, join(listed, ", ")));
    }
    std::vector<Interface> plausible = all;
    std::erase_if(plausible, is_for_containers);
    if (!std::ranges::all_of(plausible, is_ipv6)) std::erase_if(plausible, is_ipv6);
    if (plausible.size() == 1) return plausible.front();
    return invalid("specify with --address where the other machines will reach this one: " +
                   join(listed, ", "));
}

}  // namespace pgherd::machine
