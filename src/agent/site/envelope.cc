#include "agent/site/envelope.h"

#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"
#include "lib/base/text.h"
#include "postgres/scram/scram.h"
#include "postgres/scram/seal.h"

namespace pgherd::site {

static void fields(Codec& codec, KeyOffer& offer) {
    codec.always("number", offer.number);
    codec.always("public_key", offer.public_key);
}

static void fields(Codec& codec, Message& message) {
    codec.always("report", message.report);
    codec.always("login", message.login);
    codec.always("question", message.question);
    codec.field("accounts", message.accounts);
    codec.field("offer", message.offer);
}

namespace {

// without_hashes() hides what begins like this.
constexpr std::string_view kSealedPrefix = "AES-256-GCM$";
constexpr std::string_view kForMessages = "pgherd site message";
constexpr std::string_view kForSecrets = "pgherd site secrets";

template <class Value>
Result<std::string> seal_json(const Value& value, std::string_view key, std::string_view purpose) {
    PGHERD_TRY(const std::string sealed, seal(write_json(value), key, purpose));
    return std::string(kSealedPrefix) + base64_encode(sealed);
}

template <class Value>
std::optional<Value> open_json(std::string_view text, std::string_view key, std::string_view purpose) {
    if (!text.starts_with(kSealedPrefix)) return std::nullopt;
    const auto plain = unseal(base64_decode(text.substr(kSealedPrefix.size())).value_or(""), key, purpose);
    auto value = parse_as<Value>(plain.value_or(""));
    return value ? std::optional(std::move(*value)) : std::nullopt;
}

}  // namespace

Result<std::string> seal_message(const Message& message, const SiteSecrets& secrets) {
    PGHERD_TRY(const std::string sealed, seal_json(message, secrets.key, kForMessages));
    if (secrets.next_key.empty()) return sealed;
    PGHERD_TRY(const std::string with_next_key, seal_json(message, secrets.next_key, kForMessages));
    return with_next_key + "\n" + sealed;
}

std::optional<Message> open_message(std::string_view text, const SiteSecrets& secrets) {
    const std::size_t newline = text.find('\n');
    const std::string_view first = text.substr(0, newline);
    const std::string_view second = newline == std::string_view::npos ? "" : text.substr(newline + 1);
    for (const std::string& key : {secrets.next_key, secrets.key})
        for (const std::string_view part : {first, second})
            if (auto message = key.empty() ? std::nullopt : open_json<Message>(part, key, kForMessages)) {
                message->opened_with = key;
                return message;
            }
    return std::nullopt;
}

std::string sealing_password(const PostgresConfig& config) {
    return config.replication.own_password.value_or(config.replication.password);
}

Result<std::string> seal_secrets(SiteSecrets secrets, const PostgresConfig& config,
                                 std::string_view rest_password) {
    const std::string password = sealing_password(config);
    if (password.empty())
        return invalid("a second site requires a password in postgresql.authentication.replication");
    secrets.replica = false;  // the state tells
    return seal_json(secrets, secrets.key_step() == 0 ? password : hmac_sha256(password, rest_password),
                     kForSecrets);
}

std::optional<SiteSecrets> open_secrets(std::string_view text, const PostgresConfig& config,
                                        std::string_view rest_password) {
    const std::string password = sealing_password(config);
    if (auto secrets = open_json<SiteSecrets>(text, password, kForSecrets)) return secrets;
    return open_json<SiteSecrets>(text, hmac_sha256(password, rest_password), kForSecrets);
}

Result<SiteLink> accept_link(SiteLink link, const PostgresConfig& config) {
    link.secrets.replica = true;
    note_replaced_passwords(link.secrets.other.accounts, config);
    PGHERD_TRY(link.state.secrets, seal_secrets(link.secrets, config));
    return link;
}

}  // namespace pgherd::site
