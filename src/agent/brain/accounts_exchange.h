// Sends the primary site's accounts to the replica site, whose leader stores them
// (cluster/spec/site_accounts.h). Reports have only their digest. The accounts themselves are sent while the
// digests differ.
#pragma once

#include <optional>
#include <string>

#include "agent/site/envelope.h"

namespace pgherd::agent {

class AccountsExchange {
  public:
    // The configuration has changed.
    void configure(const JsonObject& config);
    // For SiteReport::accounts.
    std::string digest(const SiteState& site) const;
    // The accounts, if the site that has sent `theirs` needs them.
    std::optional<JsonObject> wanted_by(const SiteReport& theirs, const SiteState& site) const;
    // A new message from the other site's leader.
    void hear(const site::Message& theirs, const SiteState& site);
    // On the leader: brings the configuration up to date. `confirmed`: see DutyReport::confirmed.
    void update(JsonObject& config, const std::optional<SiteState>& site, bool confirmed);

  private:
    JsonObject own_;  // in force here
    std::string own_digest_;
    std::string stored_digest_;
    JsonObject received_;
    std::string received_digest_;
    Lsn position_;  // in the latest report
    // What update() has yet to see stored.
    bool to_inherit_ = false;
    bool to_prune_ = false;
};

}  // namespace pgherd::agent
