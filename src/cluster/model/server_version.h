// PostgreSQL's version as a number, like server_version_num, and as people write it: 150020 is "15.20".
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

namespace pgherd {

// The reason for a pending restart when other programs are installed than those that run.
inline constexpr std::string_view kServerVersion = "server_version";

inline constexpr int kMinorsInAMajor = 10000;

constexpr int major_of(int version) {
    return version / kMinorsInAMajor;
}

inline std::string server_version_text(int version) {
    return std::to_string(major_of(version)) + "." + std::to_string(version % kMinorsInAMajor);
}

// Reads the beginning of the text. A version before the release, such as "18rc1", has the minor version 0.
inline std::optional<int> parse_server_version(std::string_view text) {
    const char* end = text.data() + text.size();
    unsigned char major = 0, minor = 0;
    const auto [rest, error] = std::from_chars(text.data(), end, major);
    if (error != std::errc()) return std::nullopt;
    if (rest != end && *rest == '.' && std::from_chars(rest + 1, end, minor).ec != std::errc())
        return std::nullopt;
    return major * kMinorsInAMajor + minor;
}

}  // namespace pgherd
