// The files with a site's secrets: the link for a new site, and each member's copy beside its data directory.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/agent_config.h"
#include "cluster/model/site_secrets.h"
#include "lib/json/codec.h"

namespace pgherd {

void fields(Codec& codec, SiteAccount& account);
void fields(Codec& codec, SiteLogin& login);
void fields(Codec& codec, SiteSecrets& secrets);

// One word, so that it survives being copied and pasted.
std::string write_site_link(const SiteLink& link);
// Ignores white space and quotes. The error does not repeat the text.
Result<SiteLink> parse_site_link(std::string_view text);
Result<SiteLink> read_site_link(const std::string& path);

std::string site_secrets_path(const PostgresConfig& config);
std::string site_authorities_path(const PostgresConfig& config);
std::optional<SiteSecrets> read_site_secrets(const PostgresConfig& config);

// The accounts in force, as the other site needs them.
std::map<std::string, SiteAccount> site_accounts_of(const PostgresConfig& config);
// Notes in each of the other site's accounts which configured password it replaces.
void note_replaced_passwords(std::map<std::string, SiteAccount>& accounts, const PostgresConfig& config);
// Replaces the configured accounts by the other site's, where those apply.
void use_site_accounts(PostgresConfig& config, const SiteSecrets& secrets);
// The same with the secrets beside the data directory, if there are any.
void use_kept_site_accounts(PostgresConfig& config);

}  // namespace pgherd
