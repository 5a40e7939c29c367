// URLs for a Unix socket whose file this process holds open, with O_PATH.
//
// They serve where a client is configured by a URL alone. The socket needs no name in the file system any
// more, and a URL from elsewhere reaches no socket that the process has not opened in this way.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pgherd {

// "http://descriptor-7.invalid". No real host has a name in that domain.
std::string url_of_held_socket(int descriptor);
// The path to connect to, if `host` is that of such a URL.
std::optional<std::string> path_of_held_socket(std::string_view host);

}  // namespace pgherd
