// The passwords that pgherd generates, for its own users and for those of a cluster spec.
#pragma once

#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>

#include <unistd.h>

#include "lib/base/result.h"

namespace pgherd {

// 32 letters and digits from the kernel's random numbers. None needs quoting in a shell, a URL or a passfile,
// and none looks like another, as 0 and O do.
inline Result<std::string> random_password() {
    constexpr std::size_t kLength = 32;
    constexpr std::string_view kAlphabet = "abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";
    std::string password;
    while (password.size() < kLength) {
        std::array<unsigned char, 256> bytes{};
        if (::getentropy(bytes.data(), bytes.size()) != 0)
            return fail(std::string("cannot generate a password: getentropy: ") + std::strerror(errno));
        // Larger bytes are skipped, because a remainder would favor the first letters.
        for (const unsigned char byte : bytes)
            if (byte < kAlphabet.size()) password += kAlphabet[byte];
    }
    password.resize(kLength);
    return password;
}

}  // namespace pgherd
