#include "platform/local/tcp_ports.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "lib/base/descriptor.h"
#include "lib/base/port_use.h"

namespace pgherd::local {
namespace {

// A claim is a socket with a name that the kernel keeps beside the files, and forgets with the last process
// that has it.
bool claim(std::uint16_t port) {
    static std::map<std::uint16_t, Descriptor> claims;
    if (claims.contains(port)) return true;
    Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    const std::string name = fmt::format("pgherd up: port {}", port);
    std::ranges::copy(name, address.sun_path + 1);  // behind a zero
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
    if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), length) != 0) return false;
    claims.emplace(port, std::move(socket));
    return true;
}

std::string describe_busy(std::uint16_t port) {
    const PortUse use = examine_port({"127.0.0.1", port});
    return use.text.empty() ? fmt::format("port {} is in use", port) : use.text;
}

std::vector<std::uint16_t> block(std::uint16_t first, int count) {
    std::vector<std::uint16_t> ports;
    for (int i = 0; i < count && first + i <= 65535; ++i) ports.push_back(std::uint16_t(first + i));
    return ports;
}

std::optional<std::uint16_t> first_busy(const std::vector<std::uint16_t>& ports,
                                        const std::vector<std::uint16_t>& avoid) {
    auto busy = std::ranges::find_if(
        ports, [&](std::uint16_t port) { return std::ranges::count(avoid, port) || !port_is_free(port); });
    return busy == ports.end() ? std::nullopt : std::optional(*busy);
}

Result<PortChoice> check_given(const PortWish& wish, int count, const std::vector<std::uint16_t>& avoid) {
    auto ports = wish.given.size() == 1 ? block(wish.given[0], count) : wish.given;
    if (int(ports.size()) != count)
        return fail(ErrorCode::invalid,
                    fmt::format("{}: {} ports for {} members", wish.option, ports.size(), count));
    for (std::uint16_t port : ports)
        if (std::ranges::count(avoid, port))
            return fail(ErrorCode::invalid, fmt::format("{}: port {} is specified twice", wish.option, port));
    if (auto busy = first_busy(ports, {}))
        return fail(ErrorCode::conflict, fmt::format("{}: {}", wish.option, describe_busy(*busy)));
    return PortChoice{ports, {}};
}

}  // namespace

bool port_is_free(std::uint16_t port) {
    const Descriptor trial(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    int yes = 1;
    ::setsockopt(trial.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return ::bind(trial.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
           claim(port);
}

Result<PortChoice> choose_ports(const PortWish& wish, int count, const std::vector<std::uint16_t>& avoid) {
    if (!wish.given.empty()) return check_given(wish, count, avoid);
    auto usual = wish.remembered;
    if (usual.empty()) usual = block(wish.first, count);
    for (auto next = usual.back(); int(usual.size()) < count && next < 65535;)
        if (++next; !std::ranges::count(usual, next)) usual.push_back(next);
    auto busy = first_busy(usual, avoid);
    if (!busy && int(usual.size()) == count) return PortChoice{usual, {}};
    std::string why = !busy ? fmt::format("no port is available after {}", usual.back())
                      : std::ranges::count(avoid, *busy) ? fmt::format("port {} would be used twice", *busy)
                                                         : describe_busy(*busy);
    for (std::uint16_t first = wish.first; first + count <= 65535; ++first) {
        auto ports = block(first, count);
        if (auto taken = first_busy(ports, avoid)) {
            first = *taken;
            continue;
        }
        return PortChoice{ports, fmt::format("{}, so the members use {} to {} (override with {})", why,
                                             ports.front(), ports.back(), wish.option)};
    }
    return fail(ErrorCode::unavailable,
                fmt::format("cannot find {} free ports starting at {}", count, wish.first));
}

}  // namespace pgherd::local
