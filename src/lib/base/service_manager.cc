#include "lib/base/service_manager.h"

#include <cstddef>
#include <cstring>
#include <ctime>

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/environment.h"

namespace pgherd {

void notify_manager(const char* path, std::string_view state) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (!path || !*path || std::strlen(path) >= sizeof address.sun_path) return;
    const std::size_t length = std::strlen(path);
    std::memcpy(address.sun_path, path, length);
    if (path[0] == '@') address.sun_path[0] = '\0';  // the abstract name space
    const int socket = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (socket < 0) return;
    static_cast<void>(::sendto(socket, state.data(), state.size(), MSG_NOSIGNAL,
                               reinterpret_cast<const sockaddr*>(&address),
                               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length)));
    ::close(socket);
}

void notify_of_reload(const char* path) {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC, &now);
    notify_manager(
        path, fmt::format("RELOADING=1\nMONOTONIC_USEC={}", now.tv_sec * 1'000'000 + now.tv_nsec / 1000));
    notify_manager(path, "READY=1");
}

void report_status(std::string_view text) {
    static const std::string socket = current_environment()[kStatusSocketVariable];
    notify_manager(socket.c_str(), fmt::format("STATUS={}", text));
}

}  // namespace pgherd
