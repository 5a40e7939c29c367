#include "lib/http/held_socket.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::string_view kBeforeDescriptor = "descriptor-";
constexpr std::string_view kAfterDescriptor = ".invalid";

}  // namespace

std::string url_of_held_socket(int descriptor) {
    return fmt::format("http://{}{}{}", kBeforeDescriptor, descriptor, kAfterDescriptor);
}

std::optional<std::string> path_of_held_socket(std::string_view host) {
    if (!host.starts_with(kBeforeDescriptor) || !host.ends_with(kAfterDescriptor)) return std::nullopt;
    host.remove_prefix(kBeforeDescriptor.size());
    host.remove_suffix(kAfterDescriptor.size());
    const auto descriptor = parse_uint(host);
    if (!descriptor) return std::nullopt;
    return fmt::format("/proc/self/fd/{}", *descriptor);
}

}  // namespace pgherd
