// The checksum of PostgreSQL's WAL records and slot files.
#pragma once

#include <cstdint>
#include <span>

namespace pgherd::postgres {

// `before` is the checksum of the bytes that precede these.
std::uint32_t crc32c(std::span<const char> bytes, std::uint32_t before = 0);

}  // namespace pgherd::postgres
