#include "agent/site/envelope.h"

#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"
#include "lib/base/text.h"
#include "postgres/scram/seal.h"

namespace pgherd::site {

static void fields(Codec& codec, Message& message) {
    codec.always("report", message.report);
    codec.always("login", message.login);
    codec.always("question", message.question);
    codec.field("accounts", message.accounts);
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
    return seal_json(message, secrets.key, kForMessages);
}

std::optional<Message> open_message(std::string_view text, const SiteSecrets& secrets) {
    return open_json<Message>(text, secrets.key, kForMessages);
}

std::string sealing_password(const PostgresConfig& config) {
    return config.replication.own_password.value_or(config.replication.password);
}

Result<std::string> seal_secrets(SiteSecrets secrets, const PostgresConfig& config) {
    const std::string password = sealing_password(config);
    if (password.empty())
        return invalid("a second site requires a password in postgresql.authentication.replication");
    secrets.replica = false;  // the state tells
    return seal_json(secrets, password, kForSecrets);
}

std::optional<SiteSecrets> open_secrets(std::string_view text, const PostgresConfig& config) {
    return open_json<SiteSecrets>(text, sealing_password(config), kForSecrets);
}

Result<SiteLink> accept_link(SiteLink link, const PostgresConfig& config) {
    link.secrets.replica = true;
    note_replaced_passwords(link.secrets.other.accounts, config);
    PGHERD_TRY(link.state.secrets, seal_secrets(link.secrets, config));
    return link;
}

}  // namespace pgherd::site
