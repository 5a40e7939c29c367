// Reads a binary format field by field. Reading past the end gives zeros and empty strings, so that a parser
// needs to check truncated() only once.
#pragma once

#include <cstdint>
#include <string_view>

namespace pgherd::importing {

class ByteReader {
  public:
    explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

    bool truncated() const { return truncated_; }

    std::string_view take(std::size_t size) {
        truncated_ = truncated_ || size > rest_.size();
        const std::string_view taken = rest_.substr(0, size);
        rest_.remove_prefix(taken.size());
        return taken;
    }
    // Consumes the terminating zero byte too.
    std::string_view c_string() {
        const std::string_view text = take(rest_.find('\0'));
        take(1);
        return text;
    }
    // In network byte order.
    std::uint64_t number(std::size_t size) {
        std::uint64_t value = 0;
        for (const char c : take(size)) value = value << 8U | static_cast<std::uint8_t>(c);
        return value;
    }
    std::uint8_t byte() { return static_cast<std::uint8_t>(number(1)); }

  private:
    std::string_view rest_;
    bool truncated_ = false;
};

}  // namespace pgherd::importing
