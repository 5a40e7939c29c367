// Texts from outside (output of services, names of files) may hold any bytes, but JSON must be UTF-8.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace pgherd {

inline constexpr std::string_view kReplacementCharacter = "\xef\xbf\xbd";  // U+FFFD

// The length of the first character of `text`, which must not be empty; 0 if that is no UTF-8.
std::size_t utf8_length(std::string_view text);
// The code point of the first character, which must be valid.
char32_t utf8_code_point(std::string_view text);
bool is_utf8(std::string_view text);
// Each byte that is no UTF-8 becomes U+FFFD, as Go's JSON does it.
std::string to_utf8(std::string text);

}  // namespace pgherd
