#include "agent/brain/accounts_exchange.h"

#include "cluster/patroni/site_state.h"
#include "cluster/spec/site_accounts.h"

namespace pgherd::agent {

void AccountsExchange::configure(const JsonObject& config) {
    own_ = config.contains(kSiteStateKey) ? accounts_in_force(config) : JsonObject();
    own_digest_ = accounts_are_unconfirmed(config) ? "" : accounts_digest(own_);
    stored_digest_ = inherited_digest(config);
    to_prune_ = config.contains(kSiteAccountsKey);
}

// A new leader of the replica site asks for the accounts again, as it compares each edit with them.
std::string AccountsExchange::digest(const SiteState& site) const {
    if (site.is_primary()) return own_digest_;
    return received_digest_ == stored_digest_ ? stored_digest_ : std::string();
}

std::optional<JsonObject> AccountsExchange::wanted_by(const SiteReport& theirs, const SiteState& site) const {
    if (!site.is_primary() || own_digest_.empty() || theirs.accounts.value_or(own_digest_) == own_digest_)
        return std::nullopt;
    return own_;
}

void AccountsExchange::hear(const site::Message& theirs, const SiteState& site) {
    if (site.is_primary() || theirs.report.term.number != site.term.number) return;
    if (theirs.accounts) {
        received_ = *theirs.accounts;
        received_digest_ = accounts_digest(received_);
    }
    position_ = theirs.report.position.lsn;
    to_inherit_ = !received_digest_.empty() && theirs.report.accounts == received_digest_;
}

void AccountsExchange::update(JsonObject& config, const std::optional<SiteState>& site, bool confirmed) {
    const bool is_replica = site && !site->is_primary();
    if (!is_replica) to_inherit_ = false;
    if (confirmed && own_digest_.empty()) to_prune_ = true;
    bool& due = is_replica ? to_inherit_ : to_prune_;
    if (!due) return;
    const JsonObject before = config;
    if (is_replica)
        inherit_accounts(config, received_, position_);
    else
        drop_ended_overrides(config, confirmed || (site && site->term.last_record));
    due = config != before;
}

}  // namespace pgherd::agent
