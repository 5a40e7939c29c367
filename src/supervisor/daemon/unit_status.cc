#include "supervisor/daemon/unit_status.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "lib/base/process_info.h"
#include "lib/base/service_manager.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"

namespace pgherd::supervisor {
namespace {

constexpr std::size_t kLongestPart = 400;
constexpr std::size_t kLongestStatus = 2000;  // systemd ignores a message above 4 kB
constexpr std::string_view kStatusKey = "STATUS=";

// A line break would begin another instruction to systemd, which also insists on UTF-8.
std::string one_line(std::string text, std::size_t limit) {
    if (text.size() > limit) text = text.substr(0, limit) + "...";
    std::ranges::replace_if(text, [](unsigned char c) { return c < ' '; }, ' ');
    return to_utf8(std::move(text));
}

// A service that crashes in a loop must not look well between two crashes.
bool is_failing(const Services::Entry& entry, Instant now) {
    if (entry.pid == 0) return entry.failures > 0;
    return entry.failures > 1 && now < entry.launched + Services::kSteadyRun;
}

bool descends_from(pid_t pid, pid_t ancestor) {
    while (pid > 1 && pid != ancestor) pid = process_info(pid).value_or(ProcessInfo{}).parent;
    return pid == ancestor;
}

}  // namespace

Result<Descriptor> open_status_socket() {
    Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof address;
    const int on = 1;
    // Without a path, the kernel chooses a name in the abstract namespace.
    if (!socket || ::setsockopt(socket.get(), SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
        ::bind(socket.get(), generic, sizeof address.sun_family) != 0 ||
        ::getsockname(socket.get(), generic, &length) != 0)
        return fail(fmt::format("cannot create the status socket: {}", std::strerror(errno)));
    address.sun_path[0] = '@';
    ::setenv(kStatusSocketVariable, address.sun_path, 1);
    ::unsetenv("NOTIFY_SOCKET");
    return socket;
}

UnitStatus::UnitStatus(EventLoop& loop, Services& services, std::string manager, Descriptor socket,
                       std::vector<std::string> expected)
    : clock_(loop.clock()),
      services_(services),
      manager_(std::move(manager)),
      socket_(loop.context(), socket.release()),
      expected_(std::move(expected)) {
    services_.on_event = [this] { update(); };
    await_reports();
    update();
}

void UnitStatus::when_started(std::function<void(bool)> then) {
    started_ = std::move(then);
    update();
}

void UnitStatus::await_reports() {
    socket_.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                       scope_.bind([this](const boost::system::error_code& error) {
                           if (error) return;
                           read_report();
                           await_reports();
                       }));
}

// Any local process can write to the socket, so only the sender's ancestry says whose report it is.
void UnitStatus::read_report() {
    std::array<char, kLongestStatus> buffer{};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(ucred))> control{};
    iovec data{.iov_base = buffer.data(), .iov_len = buffer.size()};
    msghdr message{
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = control.data(), .msg_controllen = control.size()};
    const ssize_t size = ::recvmsg(socket_.native_handle(), &message, MSG_CMSG_CLOEXEC);
    const cmsghdr* header = CMSG_FIRSTHDR(&message);
    if (size < 0 || header == nullptr || header->cmsg_type != SCM_CREDENTIALS) return;
    ucred sender{};
    std::memcpy(&sender, CMSG_DATA(header), sizeof sender);
    const std::string_view text(buffer.data(), static_cast<std::size_t>(size));
    if (!text.starts_with(kStatusKey)) return;
    for (const auto& [name, entry] : services_.all())
        if (entry.pid != 0 && descends_from(sender.pid, entry.pid))
            reported_[name] = {.pid = entry.pid, .text = std::string(text.substr(kStatusKey.size()))};
    update();
}

void UnitStatus::update() {
    if (gave_up_) return;
    const Instant now = clock_.now();
    if (const std::string text = line(); std::exchange(sent_, text) != text)
        notify_manager(manager_.c_str(), fmt::format("{}{}", kStatusKey, text));
    if (started_) judge_start();
    Instant next = Instant::max();
    for (const auto& [name, entry] : services_.all())
        for (const Duration age : {supervise::kOkayWindow, Services::kSteadyRun})
            if (entry.pid != 0 && entry.launched + age > now) next = std::min(next, entry.launched + age);
    timer_.reset();
    if (next != Instant::max()) timer_ = clock_.call_at(next, [this] { update(); });
}

void UnitStatus::judge_start() {
    bool open = std::ranges::any_of(expected_, [&](const auto& name) { return !services_.find(name); });
    bool lives = false;
    bool failed = false;
    for (const auto& [name, entry] : services_.all()) {
        open = open || entry.pid != 0;
        lives = lives || (entry.pid != 0 && clock_.now() >= entry.launched + supervise::kOkayWindow);
        failed = failed || entry.failures > 0;
    }
    if (open && !lives) return;
    gave_up_ = failed && !lives;
    std::exchange(started_, {})(!gave_up_);
}

std::string UnitStatus::line() const {
    std::vector<std::string> parts;
    std::vector<std::string> reports;
    std::vector<std::string> running;
    for (const auto& [name, entry] : services_.all()) {
        const auto report = reported_.find(name);
        if (is_failing(entry, clock_.now()))
            parts.push_back(fmt::format("FAILED: service {} {}", name, entry.failure));
        else if (entry.pid == 0 && std::ranges::count(expected_, name) > 0)
            parts.push_back(fmt::format("service {} is stopped", name));
        else if (report != reported_.end() && report->second.pid == entry.pid && !report->second.text.empty())
            reports.push_back(report->second.text);
        else if (entry.pid != 0)
            running.push_back(name);
    }
    if (reports.empty() && !running.empty()) reports.push_back("running " + join(running, ", "));
    parts.insert(parts.end(), reports.begin(), reports.end());
    for (std::string& part : parts) part = one_line(std::move(part), kLongestPart);
    return parts.empty() ? "no service is running" : one_line(join(parts, "; "), kLongestStatus);
}

}  // namespace pgherd::supervisor
