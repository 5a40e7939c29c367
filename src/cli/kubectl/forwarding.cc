#include "cli/kubectl/forwarding.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <thread>

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::kubectl {
namespace {

constexpr std::string_view kForwardingFrom = "Forwarding from 127.0.0.1:";  // "40123 -> 8008"
constexpr std::size_t kRelayBuffer = std::size_t{64} * 1024;

sockaddr_in loopback(std::uint16_t port) {
    return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

void copy_until_end(int from, int to) {
    const int on = 1;
    ::setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    std::array<char, kRelayBuffer> buffer{};
    for (;;) {
        const ssize_t size = ::read(from, buffer.data(), buffer.size());
        if (size <= 0 || !write_all(to, {buffer.data(), static_cast<std::size_t>(size)})) break;
    }
    ::shutdown(to, SHUT_WR);
}

void relay_connection(const Descriptor& client, std::uint16_t port) {
    const Descriptor server(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const sockaddr_in address = loopback(port);
    if (::connect(server.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) return;
    const std::jthread requests(copy_until_end, client.get(), server.get());
    copy_until_end(server.get(), client.get());
}

void relay_later_connection(const Descriptor& client, const KubectlOptions& options, const PodPort& target) {
    if (const auto own = forward_port(options, target))
        relay_connection(client, own->local_port);
    else
        fmt::print(stderr, "{}\n", own.error().message);
}

[[noreturn]] void serve_relay(int listener, std::uint16_t first_port, const KubectlOptions& options,
                              const PodPort& target) {
    for (bool first = true;; first = false) {
        Descriptor client(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
        if (!client) ::_exit(1);
        if (first)
            std::thread(relay_connection, std::move(client), first_port).detach();
        else
            std::thread(relay_later_connection, std::move(client), options, target).detach();
    }
}

}  // namespace

Result<Forwarding> forward_port(const KubectlOptions& options, const PodPort& target) {
    PGHERD_TRY(auto child, Child::start(options, {"port-forward", "--address=127.0.0.1", "pod/" + target.pod,
                                                  fmt::format(":{}", target.port)}));
    const auto line = child->first_line();
    if (!line) return std::unexpected(with_context(line.error(), "cannot forward a port of " + target.pod));
    const std::string rest = line->starts_with(kForwardingFrom) ? line->substr(kForwardingFrom.size()) : "";
    const auto port = parse_uint(rest.substr(0, rest.find(' ')));
    if (!port) return fail("cannot parse the output of kubectl port-forward: " + *line);
    return Forwarding{std::move(child), static_cast<std::uint16_t>(*port)};
}

Status check_right_to_forward(const KubectlOptions& options, const std::string& pod) {
    PGHERD_TRY(const auto child, Child::start(options, {"auth", "can-i", "create", "pods/" + pod,
                                                        "--subresource=portforward"}));
    if (!child->first_line().value_or("").starts_with("no")) return {};
    return fail(ErrorCode::denied,
                fmt::format("cannot contact the members: permission denied to create pods/portforward in "
                            "namespace {}; `kubectl pgherd list` does not need it",
                            options.name_space));
}

Result<std::unique_ptr<Relay>> Relay::start(const KubectlOptions& options, const PodPort& target) {
    PGHERD_TRY(Forwarding first, forward_port(options, target));
    const Descriptor listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    auto* const any_address = reinterpret_cast<sockaddr*>(&address);
    if (::bind(listener.get(), any_address, size) != 0 || ::listen(listener.get(), SOMAXCONN) != 0 ||
        ::getsockname(listener.get(), any_address, &size) != 0)
        return fail(fmt::format("cannot listen on 127.0.0.1: {}", std::strerror(errno)));
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid < 0) return fail(fmt::format("cannot start a process: {}", std::strerror(errno)));
    if (pid > 0) return std::make_unique<Relay>(pid, ntohs(address.sin_port), std::move(first));
    ::setsid();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    serve_relay(listener.get(), first.local_port, options, target);
}

Relay::~Relay() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
}

}  // namespace pgherd::kubectl
