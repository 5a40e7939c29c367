// Text as editors save it: its encodings, and the characters that a reader cannot see in it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pgherd {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// The content of a text file without its byte order mark. UTF-16 and UTF-32 are converted to UTF-8; they are
// recognized by that mark, or by the zero bytes of a first character that is ASCII. Other bytes are
// unchanged.
std::string decode_text(std::string_view bytes);

// Names the first control character of ASCII, such as "a line break" or "the control character U+001B".
// Those in `allowed` are passed over.
std::optional<std::string> find_control_character(std::string_view text, std::string_view allowed = {});

// Names the first character that looks like a space or like nothing, such as "a non-breaking space (U+00A0)".
// Text that is copied from a web page often has one.
std::optional<std::string> find_invisible_character(std::string_view text);

// For messages: characters of these two kinds, and bytes that are not UTF-8, are written as escapes.
std::string visible(std::string_view text);

}  // namespace pgherd
