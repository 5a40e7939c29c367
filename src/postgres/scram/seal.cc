// The format is the nonce, the tag, and the ciphertext.
#include "postgres/scram/seal.h"

#include <memory>
#include <optional>

#include <openssl/evp.h>
#include <openssl/rand.h>

#include "postgres/scram/scram.h"

namespace pgherd {
namespace {

constexpr int kNonceSize = 12;
constexpr int kTagSize = 16;

unsigned char* bytes_of(std::string& text) {
    return reinterpret_cast<unsigned char*>(text.data());
}

// Works in place on a text of that format.
bool apply_cipher(std::string& text, std::string key, bool encrypt) {
    if (text.size() < kNonceSize + kTagSize) return false;
    const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owner(EVP_CIPHER_CTX_new(),
                                                                                EVP_CIPHER_CTX_free);
    EVP_CIPHER_CTX* context = owner.get();
    unsigned char* nonce = bytes_of(text);
    unsigned char* tag = nonce + kNonceSize;
    unsigned char* body = tag + kTagSize;
    int size = static_cast<int>(text.size()) - kNonceSize - kTagSize;
    return context && (!encrypt || RAND_bytes(nonce, kNonceSize) == 1) &&
           EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nullptr, bytes_of(key), nonce, encrypt) == 1 &&
           EVP_CipherUpdate(context, body, &size, body, size) == 1 &&
           (encrypt || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, kTagSize, tag) == 1) &&
           EVP_CipherFinal_ex(context, body + size, &size) == 1 &&
           (!encrypt || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, kTagSize, tag) == 1);
}

}  // namespace

Result<std::string> seal(std::string_view plain, std::string_view secret, std::string_view purpose) {
    std::string text = std::string(kNonceSize + kTagSize, '\0').append(plain);
    if (!apply_cipher(text, hmac_sha256(secret, purpose), true))
        return fail("OpenSSL cannot encrypt with AES-256-GCM");
    return text;
}

std::optional<std::string> unseal(std::string_view sealed, std::string_view secret,
                                  std::string_view purpose) {
    std::string text(sealed);
    if (!apply_cipher(text, hmac_sha256(secret, purpose), false)) return std::nullopt;
    return text.substr(kNonceSize + kTagSize);
}

}  // namespace pgherd
