// Encrypts what a site sends to the other, and what it keeps in its configuration.
//
// Messages use the link's own key instead of TLS and passwords, because they carry the news that those have
// changed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/agent_config.h"
#include "cluster/model/site_secrets.h"
#include "lib/json/json.h"

namespace pgherd::site {

// A site's contribution to the key with this number (key_change.h).
struct KeyOffer {
    std::int64_t number = 0;
    std::string public_key;  // in base64
};

struct Message {
    SiteReport report;
    SiteLogin login;
    std::string question;  // a random text, which the answer repeats so that it cannot be replayed
    std::optional<JsonObject> accounts = {};  // of the primary site, if the other one lacks them
    std::optional<KeyOffer> offer = {};
    std::string opened_with = {};  // not sent: the key that open_message() has used
};

// While the link has a next key, a message is encrypted once with each key, and either key opens one.
Result<std::string> seal_message(const Message& message, const SiteSecrets& secrets);
std::optional<Message> open_message(std::string_view text, const SiteSecrets& secrets);

// For SiteState::secrets. The key is the site's own configured replication password, which each member has.
// The link file reveals that password. So from the first replacement of the link's key on, the password of
// the site's REST API is needed as well, which never leaves the site.
Result<std::string> seal_secrets(SiteSecrets secrets, const PostgresConfig& config,
                                 std::string_view rest_password = {});
std::optional<SiteSecrets> open_secrets(std::string_view text, const PostgresConfig& config,
                                        std::string_view rest_password = {});
std::string sealing_password(const PostgresConfig& config);

// The state and the secrets with which a cluster becomes the replica site of this link.
Result<SiteLink> accept_link(SiteLink link, const PostgresConfig& config);

}  // namespace pgherd::site
