#include "postgres/formats/crc32c.h"

#include <array>
#include <bit>

#include "postgres/formats/wal_format.h"

namespace pgherd::postgres {

namespace {

// Slicing by eight: table k has the effect of a byte that k more bytes follow. Clients wait while WAL is
// checked, and Boost.CRC takes only one byte at a time.
constexpr auto kCrcTables = [] {
    constexpr std::uint32_t kPolynomial = 0x82F63B78;
    std::array<std::array<std::uint32_t, 256>, 8> tables{};
    for (std::uint32_t byte = 0; byte < 256; ++byte) {
        std::uint32_t crc = byte;
        for (auto& table : tables) {
            for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * kPolynomial);
            table[byte] = crc;
        }
    }
    return tables;
}();

}  // namespace

std::uint32_t crc32c(std::span<const char> bytes, std::uint32_t before) {
    std::uint32_t crc = ~before;
    for (; std::endian::native == std::endian::little && bytes.size() >= 8; bytes = bytes.subspan(8)) {
        const std::uint64_t word = number_at<std::uint64_t>(bytes, 0) ^ crc;
        crc = 0;
        for (std::size_t i = 0; i < 8; ++i) crc ^= kCrcTables[7 - i][(word >> (8 * i)) & 0xFF];
    }
    for (const char byte : bytes)
        crc = (crc >> 8) ^ kCrcTables[0][(crc ^ static_cast<unsigned char>(byte)) & 0xFF];
    return ~crc;
}

}  // namespace pgherd::postgres
