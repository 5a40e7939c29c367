#include "cluster/patroni/site_files.h"

#include <array>
#include <utility>

#include "cluster/patroni/site_state.h"
#include "lib/base/characters.h"
#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::string_view kLinkPrefix = "pgherd-site-1:";
constexpr std::size_t kLongestSiteFile = std::size_t{1} << 20;

constexpr std::array kSiteAccounts{std::pair{"superuser", &PostgresConfig::superuser},
                                   std::pair{"replication", &PostgresConfig::replication},
                                   std::pair{"rewind", &PostgresConfig::rewind}};

}  // namespace

void fields(Codec& codec, SiteAccount& account) {
    codec.field("username", account.username);
    codec.field("password", account.password);
    codec.field("replaces", account.replaces);
}

void fields(Codec& codec, SiteLogin& login) {
    codec.field("accounts", login.accounts);
    codec.field("sslmode", login.sslmode);
    codec.field("authorities", login.authorities);
}

void fields(Codec& codec, SiteSecrets& secrets) {
    codec.field("link", secrets.link);
    codec.field("key", secrets.key);
    codec.field("other", secrets.other);
    codec.field("replica", secrets.replica);
    codec.field("key_number", secrets.key_number);
    codec.field("private_key", secrets.private_key);
    codec.field("next_key", secrets.next_key);
}

std::string write_site_link(const SiteLink& link) {
    const JsonObject object{{"state", to_object(link.state)}, {"secrets", to_object(link.secrets)}};
    return std::string(kLinkPrefix) + base64_encode(to_text(object));
}

Result<SiteLink> parse_site_link(std::string_view text) {
    std::string word = decode_text(text);
    std::erase_if(word, [](char c) { return std::string_view(" \t\r\n\"'").contains(c); });
    if (!word.starts_with(kLinkPrefix))
        return invalid("it is not a link between sites; create one with `pgherd ctl site add`");
    JsonObject object =
        parse_json_object(base64_decode(word.substr(kLinkPrefix.size())).value_or("")).value_or(JsonObject{});
    SiteLink link{from_json_as<SiteState>(object["state"]), from_json_as<SiteSecrets>(object["secrets"])};
    if (link.state.link.empty() || link.state.is_primary() || link.secrets.key.empty())
        return invalid("the link is truncated or damaged; copy it again");
    return link;
}

Result<SiteLink> read_site_link(const std::string& path) {
    PGHERD_TRY(const std::string text, read_file(path, "link file", kLongestSiteFile));
    auto link = parse_site_link(text);
    if (!link) return std::unexpected(with_context(std::move(link).error(), "cannot use " + path));
    return link;
}

std::string site_secrets_path(const PostgresConfig& config) {
    return config.data_dir + ".site";
}

std::string site_authorities_path(const PostgresConfig& config) {
    return config.data_dir + ".site-ca.crt";
}

std::optional<SiteSecrets> read_site_secrets(const PostgresConfig& config) {
    const auto secrets =
        parse_as<SiteSecrets>(read_file(site_secrets_path(config), {}, kLongestSiteFile).value_or(""));
    return secrets ? std::optional(*secrets) : std::nullopt;
}

std::map<std::string, SiteAccount> site_accounts_of(const PostgresConfig& config) {
    std::map<std::string, SiteAccount> accounts;
    for (const auto& [key, user] : kSiteAccounts)
        accounts[key] = {.username = (config.*user).username, .password = (config.*user).password};
    return accounts;
}

void note_replaced_passwords(std::map<std::string, SiteAccount>& accounts, const PostgresConfig& config) {
    for (const auto& [key, user] : kSiteAccounts)
        if (const auto found = accounts.find(key); found != accounts.end())
            found->second.replaces = (config.*user).own_password.value_or((config.*user).password);
}

void use_site_accounts(PostgresConfig& config, const SiteSecrets& secrets) {
    for (const auto& [key, field] : kSiteAccounts) {
        const auto theirs = secrets.other.accounts.find(key);
        if (theirs == secrets.other.accounts.end()) continue;
        Credentials& user = config.*field;
        user.own_password = user.password;
        if (!secrets.replica && user.password != theirs->second.replaces) continue;
        user.username = theirs->second.username;
        user.password = theirs->second.password;
    }
}

void use_kept_site_accounts(PostgresConfig& config) {
    if (const auto secrets = read_site_secrets(config)) use_site_accounts(config, *secrets);
}

}  // namespace pgherd
