// Passwords as PostgreSQL stores them: SCRAM-SHA-256 verifiers (RFC 5802, RFC 7677; pg_authid.rolpassword).
//
// A verifier proves that a client knows the password, but the password cannot be read from it. So a verifier
// may stand in a configuration or a statement, where a password never may.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.h"

namespace pgherd {

inline constexpr int kScramIterations = 4096;  // PostgreSQL's default

// The verifier of a password. `salt`: some random bytes; PostgreSQL uses 16. PostgreSQL normalises other than
// ASCII characters in its own way (SASLprep), so a password with any is refused, and so is an empty one.
Result<std::string> scram_verifier(std::string_view password, std::string_view salt,
                                   int iterations = kScramIterations);

// The parts of a verifier, as raw bytes.
struct ScramVerifier {
    int iterations = kScramIterations;
    std::string salt;
    std::string stored_key;
    std::string server_key;
};
std::optional<ScramVerifier> read_scram_verifier(std::string_view stored);

// What a client derives from its password, as raw bytes. Nothing if OpenSSL fails.
struct ScramKeys {
    std::string client;
    std::string server;
};
std::optional<ScramKeys> scram_keys(std::string_view password, std::string_view salt, int iterations);
// Deriving the keys then takes more than a second, so no server uses as many.
inline constexpr std::uint64_t kMostScramIterations = 10'000'000;

// Both give 32 raw bytes.
std::string sha256(std::string_view text);
std::string hmac_sha256(std::string_view key, std::string_view text);

// Whether a server that stores this value accepts the password. False if the value is not SCRAM-SHA-256, and
// for passwords with other than ASCII characters that SASLprep would change.
bool scram_accepts(std::string_view stored, std::string_view password);

// The salt of a verifier, in base64. Every client is told it, so it can name a password in public. Empty if
// the value is no verifier.
std::string scram_salt(std::string_view stored);

// A password that all members work out by themselves from a secret that they share. Who knows it does not
// know the secret, nor the password for another purpose.
std::string derived_password(std::string_view secret, std::string_view purpose);

}  // namespace pgherd
