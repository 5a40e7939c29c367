#include "postgres/scram/key_agreement.h"

#include <memory>

#include <openssl/evp.h>

#include "postgres/scram/scram.h"

namespace pgherd {
namespace {

constexpr std::size_t kX25519Size = 32;

using X25519Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

X25519Key x25519_key(decltype(&EVP_PKEY_new_raw_public_key) make, std::string_view bytes) {
    return {
        make(EVP_PKEY_X25519, nullptr, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size()),
        EVP_PKEY_free};
}

}  // namespace

std::string public_key_of(std::string_view private_key) {
    const X25519Key own = x25519_key(EVP_PKEY_new_raw_private_key, sha256(private_key));
    std::string bytes(kX25519Size, '\0');
    std::size_t size = bytes.size();
    const bool made = own && EVP_PKEY_get_raw_public_key(
                                 own.get(), reinterpret_cast<unsigned char*>(bytes.data()), &size) == 1;
    return made ? bytes : std::string();
}

std::optional<std::string> agreed_secret(std::string_view private_key, std::string_view other_public_key) {
    const X25519Key own = x25519_key(EVP_PKEY_new_raw_private_key, sha256(private_key));
    const X25519Key other = x25519_key(EVP_PKEY_new_raw_public_key, other_public_key);
    if (!own || !other) return std::nullopt;
    const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
        EVP_PKEY_CTX_new(own.get(), nullptr), EVP_PKEY_CTX_free);
    std::string secret(kX25519Size, '\0');
    std::size_t size = secret.size();
    const bool agreed =
        context && EVP_PKEY_derive_init(context.get()) == 1 &&
        EVP_PKEY_derive_set_peer(context.get(), other.get()) == 1 &&
        EVP_PKEY_derive(context.get(), reinterpret_cast<unsigned char*>(secret.data()), &size) == 1;
    return agreed ? std::optional(secret) : std::nullopt;
}

}  // namespace pgherd
