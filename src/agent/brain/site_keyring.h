// The secrets of a site on one member.
//
// The configuration has them encrypted, so that a new member finds them. Each member also keeps them in a
// file, for its other programs and for the time in which the password that encrypts them is being changed.
#pragma once

#include <optional>
#include <string>

#include "agent/brain/state.h"
#include "cluster/ports/site_host.h"

namespace pgherd::agent {

class SiteKeyring {
  public:
    // `host` may be null.
    SiteKeyring(const AgentState& state, SiteHost* host);

    // Follows the site's state.
    void step();
    const std::optional<SiteSecrets>& secrets() const { return secrets_; }
    const std::string& trouble() const { return trouble_; }

    // How the other site logs in here.
    SiteLogin own_login() const;
    // The value for SiteState::secrets, given how to log in at the other site now. `theirs` may be null.
    std::string sealed(const SiteLogin* theirs, bool replica) const;
    // The value for kSitePasswordsKey. Empty if this site has never used the other's passwords.
    std::string sealed_without_link() const;

  private:
    std::string stored_text() const;
    std::string seal_if_changed(SiteSecrets wanted) const;

    const AgentState& state_;
    SiteHost* host_;
    std::optional<SiteSecrets> secrets_;
    std::optional<SiteSecrets> kept_;
    std::string text_;  // that was last opened, …
    std::string password_;
    bool opened_ = false;  // … and whether that has worked
    std::string trouble_;
};

}  // namespace pgherd::agent
