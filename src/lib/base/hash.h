// FNV-1a, 64 bits. It tells texts apart, but gives no protection against forged ones.
#pragma once

#include <cstdint>
#include <string_view>

namespace pgherd {

constexpr std::uint64_t hash_of(std::string_view text, std::uint64_t state = 0xcbf29ce484222325U) {
    for (const char c : text) {
        state ^= static_cast<unsigned char>(c);
        state *= 0x100000001b3U;
    }
    return state;
}

}  // namespace pgherd
