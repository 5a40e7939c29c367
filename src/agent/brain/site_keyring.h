// The secrets of a site on one member.
//
// The configuration has them encrypted, so that a new member finds them. Each member also keeps them in a
// file, for its other programs and for the time in which the password that encrypts them is being changed.
// If the two copies differ in their keys, the later one counts, so that no replaced key comes back.
#pragma once

#include <optional>
#include <string>
#include <utility>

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
    // The same, unless there is no link or its key has been replaced since. For messages to the other site.
    const SiteSecrets* current() const;
    // For Member::site_key_step.
    std::optional<std::int64_t> key_step() const;
    const std::string& trouble() const { return trouble_; }

    // How the other site logs in here.
    SiteLogin own_login() const;
    // The secrets, given how to log in at the other site now. `theirs` may be null. Requires secrets().
    SiteSecrets with_login(const SiteLogin* theirs, bool replica) const;
    // Puts these secrets into the state. Fails if this member's copy, which they are based on, is outdated.
    bool seal_into(SiteState& site, SiteSecrets wanted) const;
    // The value for kSitePasswordsKey. Empty if this site has never used the other's passwords.
    std::string sealed_without_link() const;

  private:
    std::string stored_text() const;
    Result<std::string> seal_if_changed(SiteSecrets wanted) const;
    bool is_outdated() const;

    const AgentState& state_;
    SiteHost* host_;
    std::optional<SiteSecrets> secrets_;
    std::optional<SiteSecrets> kept_;
    std::string text_;  // that was last opened, …
    std::pair<std::string, std::string> passwords_;
    bool opened_ = false;  // … and whether `secrets_` comes from it
    std::string trouble_;
};

}  // namespace pgherd::agent
