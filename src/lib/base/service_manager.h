// What systemd wants to hear from the main process of a service of Type=notify.
#pragma once

#include <string_view>

namespace pgherd {

// "READY=1", "STOPPING=1". `socket` is the variable NOTIFY_SOCKET; nothing happens without it.
void notify_manager(const char* socket, std::string_view state);
// A new configuration is read, which takes a moment only.
void notify_of_reload(const char* socket);

// Under systemd, the supervisor gives its services a socket in this variable.
inline constexpr const char* kStatusSocketVariable = "PGHERD_STATUS_SOCKET";
// Replaces this service's part of the line in `systemctl status`. It never blocks.
void report_status(std::string_view text);

}  // namespace pgherd
