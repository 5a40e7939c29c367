#include "agent/brain/site_keyring.h"

#include <fmt/format.h>

#include "agent/site/envelope.h"
#include "cluster/patroni/site_files.h"
#include "lib/json/fields.h"

namespace pgherd::agent {

SiteKeyring::SiteKeyring(const AgentState& state, SiteHost* host)
    : state_(state), host_(host), secrets_(host ? host->kept_secrets() : std::nullopt), kept_(secrets_) {}

std::string SiteKeyring::stored_text() const {
    const DynamicConfig& config = state_.seen.config;
    return config.site ? config.site->secrets : text_in(config.document, kSitePasswordsKey);
}

void SiteKeyring::step() {
    const std::optional<SiteState>& site = state_.seen.config.site;
    // Before the store is read, the configuration is only what the member has started with.
    const bool stored = state_.seen.cluster && state_.seen.cluster->config;
    if (!site && !stored) return;
    const std::string text = stored_text();
    if (site ? secrets_ && secrets_->link != site->link : text.empty()) secrets_.reset();
    const std::pair passwords{site::sealing_password(state_.config.postgres), state_.config.restapi.password};
    if (text != text_ || passwords != passwords_) {
        text_ = text;
        passwords_ = passwords;
        auto opened = site::open_secrets(text_, state_.config.postgres, state_.config.restapi.password);
        const bool has_gone_back = site && opened && secrets_ && opened->key_step() < secrets_->key_step();
        opened_ = opened && !has_gone_back;
        if (opened_) secrets_ = std::move(opened);
    }
    if (secrets_) secrets_->replica = site && !site->is_primary();
    trouble_ = site && is_outdated() ? fmt::format(
                                           "this member cannot decrypt the link, as its replication password "
                                           "{}differs from the site's",
                                           site->key_step > 0 ? "or the password of its REST API " : "")
                                     : "";
    if (!host_ || secrets_ == kept_ || !state_.seen.cluster) return;
    if (const Status kept = host_->keep_secrets(secrets_))
        kept_ = secrets_;
    else
        trouble_ = kept.error().message;
}

bool SiteKeyring::is_outdated() const {
    return !secrets_ || secrets_->key_step() < state_.seen.config.site->key_step;
}

const SiteSecrets* SiteKeyring::current() const {
    const std::optional<SiteState>& site = state_.seen.config.site;
    return site && secrets_ && secrets_->key_number >= site->key_step / kStepsPerKey ? &*secrets_ : nullptr;
}

// Without a REST password that is not in the link, the old link would be enough to read a new key from the
// store.
std::optional<std::int64_t> SiteKeyring::key_step() const {
    const std::string& password = state_.config.restapi.password;
    if (!state_.seen.config.site || !secrets_ || password.empty()) return std::nullopt;
    for (const auto& [key, account] : site_accounts_of(state_.config.postgres))
        if (account.password == password) return std::nullopt;
    return secrets_->key_step();
}

// The other site verifies only the CA, as it may come through a load balancer.
SiteLogin SiteKeyring::own_login() const {
    const auto& options = state_.config.postgres.replication.options;
    const auto option = [&](const char* name) { return options.contains(name) ? options.at(name) : ""; };
    SiteLogin login{.accounts = site_accounts_of(state_.config.postgres), .sslmode = option("sslmode")};
    if (login.sslmode.empty() || state_.published.tls == false) login.sslmode = "prefer";
    if (!login.sslmode.starts_with("verify")) return login;
    if (host_) login.authorities = host_->read_authorities(option("sslrootcert"));
    login.sslmode = "verify-ca";
    return login;
}

SiteSecrets SiteKeyring::with_login(const SiteLogin* theirs, bool replica) const {
    SiteSecrets wanted = *secrets_;
    if (theirs) {
        wanted.other.sslmode = theirs->sslmode;
        wanted.other.authorities = theirs->authorities;
        if (replica) wanted.other.accounts = theirs->accounts;
    }
    if (replica) note_replaced_passwords(wanted.other.accounts, state_.config.postgres);
    return wanted;
}

bool SiteKeyring::seal_into(SiteState& site, SiteSecrets wanted) const {
    if (is_outdated()) return false;
    const std::int64_t step = wanted.key_step();
    auto sealed = seal_if_changed(std::move(wanted));
    if (!sealed) return false;
    site.secrets = std::move(*sealed);
    site.key_step = step;
    return true;
}

std::string SiteKeyring::sealed_without_link() const {
    if (!secrets_) return state_.seen.config.site ? "" : stored_text();
    if (secrets_->other.accounts.empty()) return {};
    return seal_if_changed({.other = {.accounts = secrets_->other.accounts}}).value_or(stored_text());
}

Result<std::string> SiteKeyring::seal_if_changed(SiteSecrets wanted) const {
    if (opened_ && wanted == secrets_) return stored_text();
    return site::seal_secrets(std::move(wanted), state_.config.postgres, state_.config.restapi.password);
}

}  // namespace pgherd::agent
