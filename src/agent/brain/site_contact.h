// Exchanges reports with the other site. A question carries the asker's report, and the answer the other's,
// so it is enough that one site can connect.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agent/ha/observation.h"
#include "agent/site/envelope.h"
#include "cluster/ports/peers.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"

namespace pgherd::agent {

class SiteContact {
  public:
    SiteContact(Peers& peers, Clock& clock, std::function<void()> changed)
        : peers_(peers), clock_(clock), changed_(std::move(changed)) {}

    // Asks the member that has last answered as the leader, or else all `addresses`. Does nothing while a
    // round is under way.
    void ask(const site::Message& own, const SiteSecrets& secrets, std::vector<std::string> addresses);
    // Succeeds if a member of the primary site knows this link.
    void try_link(const SiteLink& link, const std::string& question, Done<void> done);
    // Notes a report that the other site has sent on its own initiative. `own_term` is this site's term.
    void hear_question(const site::Message& theirs, std::int64_t own_term);
    void forget();

    // Without the report and the switchover, which depend on the site's state.
    const ha::OtherSite& rounds() const { return rounds_; }
    // The last message of the other site's leader, however old.
    const std::optional<site::Message>& leader() const { return leader_; }
    const std::optional<SiteTerm>& highest_term() const { return highest_; }
    const std::string& error() const { return error_; }

  private:
    void answered(const std::string& address, Result<site::Message> answer);
    void hear(const site::Message& theirs);

    Peers& peers_;
    Clock& clock_;
    std::function<void()> changed_;
    ha::OtherSite rounds_;
    std::uint64_t round_ = 0;
    std::size_t outstanding_ = 0;
    std::string leader_address_;
    std::vector<std::string> named_;  // by the last member that was heard
    std::optional<site::Message> leader_;
    std::optional<SiteTerm> highest_;
    std::string error_;
    Scope scope_;
};

}  // namespace pgherd::agent
