// The token that lets a machine join: SECRET.FINGERPRINT@ADDRESS[,ADDRESS…].
//
// The fingerprint identifies the cluster's internal CA, so the new machine knows whom it is talking to before
// it sends the secret. The roster holds only a hash of the secret.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "platform/roster/roster.h"

namespace pgherd::machine {

inline constexpr Duration kDefaultTokenTtl = std::chrono::hours(24);

struct Token {
    std::string secret;
    std::string fingerprint;
    std::vector<std::string> addresses;  // of members that can admit the machine
};

// The first 128 bits of the text's SHA-256, in hexadecimal.
std::string fingerprint_of(std::string_view text);

std::string write_token(const Token& token);
// An error never repeats the text.
Result<Token> parse_token(std::string_view text);

// Also forgets the tokens that expired long ago.
void add_token(Roster& roster, const std::string& secret, Duration ttl, WallTime now);
// Error: denied.
Status check_token(const Roster& roster, const std::string& secret, WallTime now);

}  // namespace pgherd::machine
