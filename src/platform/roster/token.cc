#include "platform/roster/token.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "platform/systemd/render_machine.h"
#include "postgres/scram/scram.h"

namespace pgherd::machine {
namespace {

constexpr std::size_t kPartLength = 32;                    // of the secret, and of the fingerprint
constexpr auto kRememberedExpiry = std::chrono::days(30);  // to tell an expired token from a wrong one
constexpr std::string_view kNewToken = "run `pgherd machine token` on a member for a new one";

}  // namespace

std::string fingerprint_of(std::string_view text) {
    std::string hex;
    for (const char byte : sha256(text)) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return hex.substr(0, kPartLength);
}

std::string write_token(const Token& token) {
    return fmt::format("{}.{}@{}", token.secret, token.fingerprint, join(token.addresses, ","));
}

Result<Token> parse_token(std::string_view text) {
    const std::vector<std::string> halves = split(trim(text), '@');
    const std::vector<std::string> parts = split(halves.front(), '.');
    Token token{parts.front(), parts.back(), split(halves.back(), ',')};
    if (halves.size() != 2 || parts.size() != 2 || token.secret.size() != kPartLength ||
        token.fingerprint.size() != kPartLength || !std::ranges::all_of(token.addresses, is_host))
        return invalid(fmt::format("the token is malformed or incomplete; copy it again, or {}", kNewToken));
    return token;
}

void add_token(Roster& roster, const std::string& secret, Duration ttl, WallTime now) {
    std::erase_if(roster.tokens,
                  [&](const auto& token) { return token.second < unix_seconds(now - kRememberedExpiry); });
    roster.tokens[fingerprint_of(secret)] = unix_seconds(now + std::chrono::ceil<std::chrono::seconds>(ttl));
}

Status check_token(const Roster& roster, const std::string& secret, WallTime now) {
    const auto found = roster.tokens.find(fingerprint_of(secret));
    if (found == roster.tokens.end())
        return fail(ErrorCode::denied, fmt::format("the token is wrong or was revoked; {}", kNewToken));
    if (found->second <= unix_seconds(now))
        return fail(ErrorCode::denied,
                    fmt::format("the token expired at {}; {}",
                                to_iso_with_blank(WallTime(std::chrono::seconds(found->second))), kNewToken));
    return {};
}

}  // namespace pgherd::machine
