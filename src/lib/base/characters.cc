#include "lib/base/characters.h"

#include <array>
#include <cstdint>

#include <fmt/format.h>

#include "lib/base/utf8.h"

namespace pgherd {
namespace {

using namespace std::string_view_literals;

struct WideEncoding {
    std::string_view mark;
    std::size_t width;
    bool big_endian;

    char32_t unit(std::string_view bytes) const {
        char32_t code = 0;
        for (std::size_t at = 0; at < width; ++at)
            code = code << 8U | static_cast<unsigned char>(bytes[big_endian ? at : width - 1 - at]);
        return code;
    }
};
// The mark of UTF-32 begins with that of UTF-16, so it is tried first.
constexpr std::array<WideEncoding, 4> kWideEncodings{{{"\xff\xfe\0\0"sv, 4, false},
                                                      {"\0\0\xfe\xff"sv, 4, true},
                                                      {"\xff\xfe"sv, 2, false},
                                                      {"\xfe\xff"sv, 2, true}}};

void append_utf8(std::string& text, char32_t code) {
    if ((code >= 0xd800 && code < 0xe000) || code > 0x10ffff) code = 0xfffd;
    constexpr std::array<std::uint32_t, 4> kLead{0x00, 0xc0, 0xe0, 0xf0};
    unsigned following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    text += static_cast<char>(kLead.at(following) | code >> (6 * following));
    while (following-- > 0) text += static_cast<char>(0x80U | (code >> (6 * following) & 0x3fU));
}

std::string from_wide(std::string_view bytes, const WideEncoding& encoding) {
    std::string text;
    while (bytes.size() >= encoding.width) {
        char32_t code = encoding.unit(bytes);
        bytes.remove_prefix(encoding.width);
        if (code >> 10U == 0x36 && bytes.size() >= encoding.width && encoding.unit(bytes) >> 10U == 0x37) {
            code = 0x10000 + ((code & 0x3ffU) << 10U | (encoding.unit(bytes) & 0x3ffU));
            bytes.remove_prefix(encoding.width);
        }
        append_utf8(text, code);
    }
    if (!bytes.empty()) text += kReplacementCharacter;
    return text;
}

bool is_control(char32_t code) {
    return code < 0x20 || code == 0x7f;
}

// The joiners U+200C and U+200D are not among them, because some scripts need those inside of words.
std::string_view invisible_kind(char32_t code) {
    if (code == 0xa0 || code == 0x2007 || code == 0x202f) return "a non-breaking space";
    if (code == 0x200b || code == 0x2060 || code == 0xfeff) return "a zero-width space";
    if ((code >= 0x2000 && code <= 0x200a) || code == 0x205f || code == 0x3000) return "a typographic space";
    if (code == 0x85 || code == 0x2028 || code == 0x2029) return "a Unicode line separator";
    if (code == 0xad) return "a soft hyphen";
    if (code == 0x200e || code == 0x200f || (code >= 0x202a && code <= 0x202e)) return "a direction mark";
    return {};
}

}  // namespace

std::string decode_text(std::string_view bytes) {
    if (bytes.starts_with(kByteOrderMark)) return std::string(bytes.substr(kByteOrderMark.size()));
    for (const WideEncoding& encoding : kWideEncodings)
        if (bytes.starts_with(encoding.mark)) return from_wide(bytes.substr(encoding.width), encoding);
    for (const WideEncoding& encoding : kWideEncodings)
        if (bytes.size() >= encoding.width && bytes.size() % encoding.width == 0 &&
            encoding.unit(bytes) > 0 && encoding.unit(bytes) < 0x80)
            return from_wide(bytes, encoding);
    return std::string(bytes);
}

std::optional<std::string> find_control_character(std::string_view text, std::string_view allowed) {
    for (const char c : text) {
        const unsigned code = static_cast<unsigned char>(c);
        if (!is_control(code) || allowed.contains(c)) continue;
        if (c == '\n' || c == '\r') return "a line break";
        return c == '\t' ? "a tab" : fmt::format("the control character U+{:04X}", code);
    }
    return std::nullopt;
}

std::optional<std::string> find_invisible_character(std::string_view text) {
    for (; !text.empty(); text.remove_prefix(1)) {
        if (static_cast<unsigned char>(text.front()) < 0x80 || utf8_length(text) == 0) continue;
        const char32_t code = utf8_code_point(text);
        if (const std::string_view kind = invisible_kind(code); !kind.empty())
            return fmt::format("{} (U+{:04X})", kind, std::uint32_t{code});
    }
    return std::nullopt;
}

std::string visible(std::string_view text) {
    std::string shown;
    while (!text.empty()) {
        const std::size_t length = utf8_length(text);
        const std::uint32_t code = length == 0 ? static_cast<unsigned char>(text[0]) : utf8_code_point(text);
        if (code == '\n')
            shown += "\\n";
        else if (length == 0 || is_control(code))
            shown += fmt::format("\\x{:02x}", code);
        else if (!invisible_kind(code).empty())
            shown += fmt::format("\\u{:04x}", code);
        else
            shown += text.substr(0, length);
        text.remove_prefix(length == 0 ? 1 : length);
    }
    return shown;
}

}  // namespace pgherd
