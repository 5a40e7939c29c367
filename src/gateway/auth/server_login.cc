#include "gateway/auth/server_login.h"

#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/scram/scram.h"

namespace pgherd::gateway {
namespace {

std::unexpected<Notice> unproven_server() {
    return refuse(errcode::kInvalidAuthorizationSpecification,
                  "the server failed to prove that it knows the user's password");
}

}  // namespace

ServerLogin::ServerLogin(Credentials credentials, std::string binding, std::string_view random)
    : credentials_(std::move(credentials)), binding_(std::move(binding)), nonce_(base64_encode(random)) {}

Outcome<std::string> ServerLogin::respond(std::string_view body) {
    Fields fields(body);
    const std::uint32_t code = fields.int32();
    const auto is = [&](AuthRequest request) { return fields.ok() && code == std::to_underlying(request); };
    if (is(AuthRequest::ok)) {
        if (!header_.empty() && !verified_) return unproven_server();
        done_ = true;
        return "";
    }
    if (is(AuthRequest::md5) && !credentials_.md5_hash.empty())
        return Body().text(md5_response(credentials_.md5_hash, fields.rest())).message('p');
    if (is(AuthRequest::sasl) && (credentials_.password || !credentials_.client_key.empty()))
        return begin_scram(fields);
    if (is(AuthRequest::sasl_continue) && !header_.empty()) return prove(fields.rest());
    if (is(AuthRequest::sasl_final)) {
        verified_ = equal_secrets(signature_, scram_attribute(fields.rest(), 'v'));
        return verified_ ? Outcome<std::string>("") : unproven_server();
    }
    return refuse(
        errcode::kInvalidAuthorizationSpecification,
        "the gateway cannot pass on the authentication that pg_hba.conf requires for its own address",
        "Connect to PostgreSQL directly, or use scram-sha-256 for the gateway's address.");
}

std::string ServerLogin::begin_scram(Fields mechanisms) {
    bool bound = false;
    for (std::string_view name; !(name = mechanisms.text()).empty();)
        bound = bound || (name == kScramPlus && !binding_.empty());
    header_ = bound ? kBoundHeader : binding_.empty() ? "n,," : "y,,";
    const std::string first = fmt::format("{}n=,r={}", header_, nonce_);
    return Body().text(bound ? kScramPlus : kScram).int32(first.size()).bytes(first).message('p');
}

Outcome<std::string> ServerLogin::prove(std::string_view server_first) {
    const std::string_view nonce = scram_attribute(server_first, 'r');
    if (!nonce.starts_with(nonce_)) return unproven_server();
    if (credentials_.password) {
        const auto salt = base64_decode(scram_attribute(server_first, 's'));
        const std::uint64_t iterations = parse_uint(scram_attribute(server_first, 'i')).value_or(0);
        if (!salt || iterations == 0 || iterations > kMostScramIterations) return unproven_server();
        auto keys = credentials_.password->keys_for(*salt, static_cast<int>(iterations));
        if (!keys) return unproven_server();
        credentials_.client_key = std::move(keys->client);
        credentials_.server_key = std::move(keys->server);
    }
    const std::string without_proof =
        fmt::format("c={},r={}", base64_encode(header_ + (header_ == kBoundHeader ? binding_ : "")), nonce);
    const std::string signed_text = fmt::format("n=,r={},{},{}", nonce_, server_first, without_proof);
    const std::string proof =
        exclusive_or(credentials_.client_key, hmac_sha256(sha256(credentials_.client_key), signed_text));
    signature_ = base64_encode(hmac_sha256(credentials_.server_key, signed_text));
    return Body().bytes(fmt::format("{},p={}", without_proof, base64_encode(proof))).message('p');
}

}  // namespace pgherd::gateway
