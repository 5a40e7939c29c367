// Lets two parties agree on a secret over a channel that others can read (X25519, RFC 7748).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pgherd {

// `private_key` is a random text of any length. The result has 32 raw bytes, or none if OpenSSL fails.
std::string public_key_of(std::string_view private_key);
// Gives both parties the same 32 raw bytes. Nothing if the other party's public key is not valid.
std::optional<std::string> agreed_secret(std::string_view private_key, std::string_view other_public_key);

}  // namespace pgherd
