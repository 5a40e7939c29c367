#include "postgres/scram/scram.h"

#include <algorithm>
#include <array>
#include <optional>

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::string_view kScram = "SCRAM-SHA-256$";

const unsigned char* bytes(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

// ClientKey = HMAC(PBKDF2(password, salt, iterations), "Client Key"), and ServerKey in the same way.
std::optional<ScramKeys> scram_keys(std::string_view password, std::string_view salt, int iterations) {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
    if (!PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), bytes(salt),
                           static_cast<int>(salt.size()), iterations, EVP_sha256(), digest.size(),
                           digest.data()))
        return std::nullopt;
    const std::string salted(digest.begin(), digest.end());
    return ScramKeys{.client = hmac_sha256(salted, "Client Key"),
                     .server = hmac_sha256(salted, "Server Key")};
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
    unsigned int length = 0;
    HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes(text), text.size(), digest.data(),
         &length);
    return {digest.begin(), digest.end()};
}

std::string sha256(std::string_view text) {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
    SHA256(bytes(text), text.size(), digest.data());
    return {digest.begin(), digest.end()};
}

Result<std::string> scram_verifier(std::string_view password, std::string_view salt, int iterations) {
    if (password.empty()) return invalid("the password is empty");
    if (std::ranges::any_of(password, [](char c) { return static_cast<unsigned char>(c) > 127; }))
        return invalid(
            "the password contains non-ASCII characters, which clients and servers may encode differently; "
            "use only ASCII characters");
    const auto keys = scram_keys(password, salt, iterations);
    if (!keys) return fail("OpenSSL cannot derive a key from the password");
    return fmt::format("{}{}:{}${}:{}", kScram, iterations, base64_encode(salt),
                       base64_encode(sha256(keys->client)), base64_encode(keys->server));
}

std::optional<ScramVerifier> read_scram_verifier(std::string_view stored) {
    if (!stored.starts_with(kScram)) return std::nullopt;
    const auto parts = split(stored.substr(kScram.size()), '$');  // <iterations>:<salt>, <stored>:<server>
    if (parts.size() != 2) return std::nullopt;
    const auto how = split(parts[0], ':');
    const auto keys = split(parts[1], ':');
    if (how.size() != 2 || keys.size() != 2) return std::nullopt;
    const std::uint64_t iterations = parse_uint(how[0]).value_or(0);
    const auto salt = base64_decode(how[1]);
    const auto stored_key = base64_decode(keys[0]);
    if (iterations == 0 || iterations > kMostScramIterations || !salt || !stored_key) return std::nullopt;
    return ScramVerifier{static_cast<int>(iterations), *salt, *stored_key,
                         base64_decode(keys[1]).value_or("")};
}

bool scram_accepts(std::string_view stored, std::string_view password) {
    const auto verifier = read_scram_verifier(stored);
    const auto derived = verifier ? scram_keys(password, verifier->salt, verifier->iterations) : std::nullopt;
    return derived && sha256(derived->client) == verifier->stored_key;
}

std::string scram_salt(std::string_view stored) {
    const std::vector<std::string> parts = split(stored, '$');
    return parts.size() == 3 ? parts[1].substr(parts[1].find(':') + 1) : "";
}

std::string derived_password(std::string_view secret, std::string_view purpose) {
    std::string text;
    for (const char byte : hmac_sha256(secret, purpose))
        text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return text;
}

}  // namespace pgherd
