#include "steward/pooler/tcp_silence.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace pgherd::steward {
namespace {

constexpr int kUnanswered = 3;  // fewer transmissions may be lost on a working network
constexpr std::size_t kLongestDumpPart = std::size_t{32} * 1024;

struct DiagRequest {
    nlmsghdr header;
    inet_diag_req_v2 body;
};

DiagRequest request_for(int family, std::uint16_t local_port) {
    DiagRequest request{};
    request.header.nlmsg_len = sizeof request;
    request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    request.header.nlmsg_flags = NLM_F_REQUEST;
    request.body.sdiag_family = static_cast<std::uint8_t>(family);
    request.body.sdiag_protocol = IPPROTO_TCP;
    request.body.idiag_ext = 1U << (INET_DIAG_INFO - 1);
    request.body.id.idiag_sport = htons(local_port);
    return request;
}

std::optional<DiagRequest> request_for(const Endpoint& local, const Endpoint& peer) {
    const int family = peer.host.contains(':') ? AF_INET6 : AF_INET;
    DiagRequest request = request_for(family, local.port);
    inet_diag_sockid& id = request.body.id;
    id.idiag_dport = htons(peer.port);
    std::ranges::fill(id.idiag_cookie, INET_DIAG_NOCOOKIE);
    if (::inet_pton(family, local.host.c_str(), &id.idiag_src) != 1 ||
        ::inet_pton(family, peer.host.c_str(), &id.idiag_dst) != 1)
        return std::nullopt;
    return request;
}

// The size of these structures depends on the kernel's version. What is missing is zero.
template <class T>
T read_struct(std::span<const char> bytes) {
    T value{};
    std::memcpy(&value, bytes.data(), std::min(bytes.size(), sizeof value));
    return value;
}

tcp_info info_in(std::span<const char> answer) {
    if (read_struct<nlmsghdr>(answer).nlmsg_type != SOCK_DIAG_BY_FAMILY) return {};
    for (std::size_t at = NLMSG_SPACE(sizeof(inet_diag_msg)); at + sizeof(nlattr) <= answer.size();) {
        const auto attribute = read_struct<nlattr>(answer.subspan(at));
        if (attribute.nla_len < sizeof(nlattr)) break;
        if (attribute.nla_type == INET_DIAG_INFO)
            return read_struct<tcp_info>(answer.subspan(at + sizeof(nlattr)));
        at += NLMSG_ALIGN(attribute.nla_len);
    }
    return {};
}

bool is_unanswered(const tcp_info& info) {
    return std::max(info.tcpi_retransmits, info.tcpi_probes) >= kUnanswered;
}

struct PeerState {
    bool connected = false;
    bool unanswered = false;
    Duration silence = Duration::max();
};

void add_sockets(std::span<const char> answers, std::map<std::string, PeerState>& peers) {
    while (answers.size() >= NLMSG_SPACE(sizeof(inet_diag_msg))) {
        const std::size_t size = NLMSG_ALIGN(read_struct<nlmsghdr>(answers).nlmsg_len);
        if (size == 0 || size > answers.size()) return;
        const auto socket = read_struct<inet_diag_msg>(answers.subspan(NLMSG_HDRLEN));
        const tcp_info info = info_in(answers.first(size));
        answers = answers.subspan(size);
        std::array<char, INET6_ADDRSTRLEN> address{};
        if (info.tcpi_state == 0 ||
            !::inet_ntop(socket.idiag_family, &socket.id.idiag_dst, address.data(), address.size()))
            continue;
        PeerState& peer = peers[address.data()];
        peer.connected = peer.connected || info.tcpi_state == TCP_ESTABLISHED;
        peer.unanswered = peer.unanswered || is_unanswered(info);
        peer.silence = std::min<Duration>(peer.silence, std::chrono::milliseconds(info.tcpi_last_ack_recv));
    }
}

}  // namespace

TcpSilence::TcpSilence()
    : netlink_(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG)) {}

// The kernel has queued its answer when send() returns.
Duration TcpSilence::of(const Endpoint& local, const Endpoint& peer) const {
    const std::optional<DiagRequest> request = request_for(local, peer);
    if (!request || ::send(netlink_.get(), &*request, sizeof *request, 0) < 0) return {};
    std::array<char, 2048> answer{};
    const ssize_t size = ::recv(netlink_.get(), answer.data(), answer.size(), 0);
    if (size <= 0) return {};
    const tcp_info info = info_in({answer.data(), static_cast<std::size_t>(size)});
    return is_unanswered(info) ? std::chrono::milliseconds(info.tcpi_last_ack_recv) : Duration();
}

// Each recv() of a dump makes the kernel queue the next part.
std::set<std::string> TcpSilence::lost_peers(std::uint16_t port, Duration silence) const {
    std::map<std::string, PeerState> peers;
    std::vector<char> answers(kLongestDumpPart);
    for (const int family : {AF_INET, AF_INET6}) {
        DiagRequest request = request_for(family, port);
        request.header.nlmsg_flags |= NLM_F_DUMP;
        request.body.idiag_states = 1U << TCP_ESTABLISHED | 1U << TCP_FIN_WAIT1;
        if (::send(netlink_.get(), &request, sizeof request, 0) < 0) continue;
        for (ssize_t size = 0; (size = ::recv(netlink_.get(), answers.data(), answers.size(), 0)) > 0;)
            add_sockets({answers.data(), static_cast<std::size_t>(size)}, peers);
    }
    std::set<std::string> lost;
    for (const auto& [address, peer] : peers)
        if (peer.connected && peer.unanswered && peer.silence >= silence) lost.insert(address);
    return lost;
}

}  // namespace pgherd::steward
