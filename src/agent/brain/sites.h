// This member's part in a pair of sites: it keeps in contact with the other site, keeps the site's state up
// to date, and takes the commands of administrators. sites.cc has the first two, and site_commands.cc the
// last.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "agent/brain/accounts_exchange.h"
#include "agent/brain/commands.h"
#include "agent/brain/instance.h"
#include "agent/brain/site_contact.h"
#include "agent/brain/site_keyring.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "agent/site/lag.h"
#include "agent/site/status.h"
#include "agent/site/terms.h"
#include "lib/ports/random.h"

namespace pgherd::agent {

class Sites final : public SiteCommands {
  public:
    struct Ports {
        Peers& peers;
        Clock& clock;
        Random& random;
        Log& log;
        SiteHost* host;  // may be null
    };
    Sites(AgentState& state, StoreMirror& mirror, Instance& instance, Ports ports,
          std::function<void()> changed);

    // The configuration has changed.
    void configure(const JsonObject& config);
    // Before a decision: fills in what the rules need.
    void observe();
    // After it: updates the state, contacts the other site if that is due, and renews the status.
    void maintain();
    Instant next_due() const { return next_due_; }

    // --- for the rules
    void ask();
    void write(std::optional<SiteState> site, Commands::Answer answer = {});
    void hand_over(const SiteTerm& term);
    // How PostgreSQL here connects to the other site.
    void complete(Upstream& upstream) const;

    // --- SiteCommands
    void add(api::SiteAddition addition, Commands::Answer answer) override;
    void join(std::string link, Commands::Answer answer) override;
    void remove(Commands::Answer answer) override;
    void request_switchover(bool requested, Commands::Answer answer) override;
    void fail_over(api::SiteFailover consent, Commands::Answer answer) override;
    void replace_key(Commands::Answer answer) override;
    void exchange(std::string text, Commands::Answer answer) override;

  private:
    const std::optional<SiteState>& site() const { return state_.seen.config.site; }
    SiteReport own_report(const SiteState& site) const;
    site::Picture picture(const SiteReport& own) const;
    const SiteReport* recent_report() const;
    site::OwnData own_data() const;
    std::string random_text();
    std::string random_key() { return random_text() + random_text(); }
    void follow_link();
    void prepare_version();
    void measure_lag();
    SiteSecrets wanted_secrets(const SiteState& site, const SiteReport* other);
    void settle();
    void keep_in_contact();
    site::Message message(const SiteReport* theirs, std::string question) const;
    JsonObject with_inheritance(JsonObject document, const std::optional<SiteState>& site);
    void store(const JsonObject& document, Commands::Answer answer);
    // Nothing if this member may change the state.
    std::optional<CommandAnswer> refusal(bool needs_site) const;

    AgentState& state_;
    StoreMirror& mirror_;
    Instance& instance_;
    Ports ports_;
    std::function<void()> changed_;
    SiteWish wish_;
    SiteKeyring keyring_;
    SiteContact contact_;
    AccountsExchange accounts_;
    Instant accounts_heard_;
    site::Lag lag_;
    std::string link_;
    std::int64_t term_ = 0;
    Instant sampled_;
    std::optional<Instant> speaks_since_;
    std::string told_;  // what the other site must hear of at once, as it was last sent
    Instant next_due_ = Instant::max();
    int prepared_major_ = 0;
    Instant prepare_again_;
    std::string lacking_binaries_;
    Scope scope_;
};

}  // namespace pgherd::agent
