#include "agent/brain/site_keyring.h"

#include "agent/site/envelope.h"
#include "cluster/patroni/site_files.h"

namespace pgherd::agent {

SiteKeyring::SiteKeyring(const AgentState& state, SiteHost* host)
    : state_(state), host_(host), secrets_(host ? host->kept_secrets() : std::nullopt), kept_(secrets_) {}

void SiteKeyring::step() {
    const std::optional<SiteState>& site = state_.seen.config.site;
    // Before the store is read, the configuration is only what the member has started with.
    const bool stored = state_.seen.cluster && state_.seen.cluster->config;
    if (!site && !stored) return;
    if (!site || (secrets_ && secrets_->link != site->link)) secrets_.reset();
    const std::string password = site ? site::sealing_password(state_.config.postgres) : "";
    if (site && (site->secrets != text_ || password != password_)) {
        text_ = site->secrets;
        password_ = password;
        auto opened = site::open_secrets(text_, state_.config.postgres);
        opened_ = opened.has_value();
        if (opened) secrets_ = std::move(opened);
    }
    if (site && secrets_) secrets_->replica = !site->is_primary();
    trouble_ =
        site && !secrets_
            ? "this member cannot decrypt the link, as its replication password differs from the site's"
            : "";
    if (!host_ || secrets_ == kept_ || !state_.seen.cluster) return;
    if (const Status kept = host_->keep_secrets(secrets_))
        kept_ = secrets_;
    else
        trouble_ = kept.error().message;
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

std::string SiteKeyring::sealed(const SiteLogin* theirs, bool replica) const {
    const std::string& present = state_.seen.config.site->secrets;
    if (!secrets_) return present;
    SiteSecrets wanted = *secrets_;
    if (theirs) {
        wanted.other.sslmode = theirs->sslmode;
        wanted.other.authorities = theirs->authorities;
        if (replica) wanted.other.accounts = theirs->accounts;
    }
    if (replica) note_replaced_passwords(wanted.other.accounts, state_.config.postgres);
    if (opened_ && wanted == *secrets_) return present;
    return site::seal_secrets(std::move(wanted), state_.config.postgres).value_or(present);
}

}  // namespace pgherd::agent
