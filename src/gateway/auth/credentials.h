// What a client's login leaves the gateway with, and the parts of SCRAM (RFC 5802) that both legs share.
//
// Whoever checks a SCRAM proof against the stored verifier learns the ClientKey, with which it can log in to
// any server that has the same verifier. Only an application's gateway knows passwords.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/auth/known_password.h"

namespace pgherd::gateway {

struct Credentials {
    std::string client_key;
    std::string server_key;
    std::string md5_hash;            // instead of the keys: "md5" and 32 hexadecimal digits, as in pg_authid
    KnownPasswordPtr password = {};  // if there is one, the keys are derived from it for each server
};

// The codes of the message Authentication.
enum class AuthRequest : std::uint8_t { ok = 0, md5 = 5, sasl = 10, sasl_continue = 11, sasl_final = 12 };

inline constexpr std::string_view kScram = "SCRAM-SHA-256";
inline constexpr std::string_view kScramPlus = "SCRAM-SHA-256-PLUS";
inline constexpr std::string_view kBoundHeader = "p=tls-server-end-point,,";

// The value of the attribute `name` in a message such as "r=abc,s=def,i=4096"; empty if there is none.
std::string_view scram_attribute(std::string_view message, char name);
// Empty unless both have the same size.
std::string exclusive_or(std::string_view a, std::string_view b);
bool equal_secrets(std::string_view a, std::string_view b);  // in constant time
std::string md5_response(std::string_view md5_hash, std::string_view salt);

}  // namespace pgherd::gateway
