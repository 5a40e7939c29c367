// The agent of one member (see README.md). It has no thread and no clock of its own: everything comes through
// ports. agent.cc is the cycle (see, decide, act, tell), actions.cc carries out what was decided, upkeep.cc
// does what needs no decision, lost_records.cc what is needed when the store has lost records.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/brain/address_watch.h"
#include "agent/brain/callbacks.h"
#include "agent/brain/commands.h"
#include "agent/brain/delayed_standby.h"
#include "agent/brain/events.h"
#include "agent/brain/instance.h"
#include "agent/brain/journal.h"
#include "agent/brain/leader_watch.h"
#include "agent/brain/lease.h"
#include "agent/brain/owed_reload.h"
#include "agent/brain/publisher.h"
#include "agent/brain/questions.h"
#include "agent/brain/requests.h"
#include "agent/brain/rest.h"
#include "agent/brain/sites.h"
#include "agent/brain/slot_keeper.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "agent/brain/store_trust.h"
#include "agent/brain/takeover_clock.h"
#include "agent/brain/upgrades.h"
#include "agent/syncrep/receivers.h"
#include "cluster/model/agent_config.h"
#include "cluster/ports/peers.h"
#include "cluster/ports/postgres.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"
#include "lib/ports/random.h"
#include "lib/ports/store.h"

namespace pgherd::agent {

// They all outlive the agent.
struct Ports {
    Clock& clock;
    Random& random;
    Store& store;
    Postgres& postgres;
    Peers& peers;
    Log& log;
    KeptRecollection& recollection;
    // For people and programs that follow this agent, and for those who ask later. May be missing.
    Events* events = nullptr;
    Journal* journal = nullptr;
    SiteHost* site_host = nullptr;
};

// ha::decide, or, in the simulator, ha::decide_without a rule.
using Decide = std::function<ha::Decision(const ha::Observation&, const ha::Memory&)>;

class Agent {
  public:
    // `on_exit` is called when this agent cannot go on. To destroy it is to let it crash: PostgreSQL stays as
    // it is.
    Agent(AgentConfig config, Ports ports, std::move_only_function<void(std::string why)> on_exit,
          Decide decide = ha::decide);

    // Before start(). The simulator names no build, so that its runs do not depend on the commit.
    void set_build(Build build) { state_.build = std::move(build); }
    // Before start(): whom the configuration files of PostgreSQL tell it to follow.
    void found_upstream(Upstream upstream) { former_upstream_ = std::move(upstream); }
    void start();
    // What an administrator must do for the server of the store. Empty: nothing.
    void warn_of_store(std::string warning) { store_warning_ = std::move(warning); }
    // The same for the watchdog device. The status fails only if the watchdog is required.
    // `cannot_lead`: the guard requires a device that it would fail to use.
    void warn_of_watchdog(const std::string& warning, bool cannot_lead);
    // How long a primary may run after a renewal of its lease.
    Duration time_as_primary() const { return state_.seen.config.ttl - lease_.margin(); }
    // After SIGTERM. Stops PostgreSQL, unless the cluster is paused, and gives up the lock.
    void shutdown(Then done);
    // After SIGHUP.
    void reload(AgentConfig config);
    // `call` is called when a user wants the configuration file to be read again.
    void on_reload(std::function<void()> call) { requests_.on_reload = std::move(call); }
    void handle(HttpRequest request, std::move_only_function<void(HttpResponse)> reply) {
        rest_.handle(std::move(request), std::move(reply));
    }
    const AgentState& state() const { return state_; }

  private:
    // --- the cycle
    void changed();
    void step();
    void tick();
    void observe();
    void observe_self();
    void observe_sync_record();
    void observe_leader();
    void observe_failsafe();
    bool lost_to_the_primary() const;
    bool led() const;  // whether the copy of the store names this member as the leader
    void observe_trust();
    void note_store_trouble();
    void forget_revisions();
    void note(const ha::Decision& decision);
    void schedule(std::optional<Instant> wake);
    // --- actions
    void perform(const ha::Action& action, const ha::Decision& decision);
    void publish_final_position();
    void release_lock();
    void take_initialize();
    void write_sync_record(const SyncRecord& record);
    void claim_timeline(const ha::ClaimTimeline& wanted);
    void record_upgraded_cluster(SystemId id);
    void ask_peers(const std::vector<MemberName>& members, Duration limit);
    void ask_all_members();
    void ask_failsafe(const std::vector<MemberName>& members);
    void ask_upstream(const MemberName& member, Duration limit);
    void bootstrap(std::string_view rule);
    void clone(const MemberName& source, std::string_view rule);
    void rewind(const MemberName& source, std::string_view rule);
    void restart(bool as_primary, std::string_view rule);
    void reinitialize(std::string_view rule);
    void reload_postgres(std::string_view rule);
    void give_up_lease();
    void stop(ha::StopKind kind, std::string_view rule);
    void start_postgres(const StartSpec& spec, std::string_view rule);
    void promote(Timeline timeline, std::string_view rule);
    void write(const std::string& key, Expectation expect, std::optional<std::string> value,
               LeaseId lease = {}, std::function<void(const Error&)> failed = {});
    // The record may be replaced only if it is still as the decision has seen it.
    Expectation as_seen(const std::string& key) const;
    std::string known_config() const;
    void point_to(const Upstream& upstream);
    // --- what needs no decision
    void apply_config();
    void complete_config();
    void configure_postgres(bool before_standby_starts = false);
    void maintain();
    void notice_standbys();
    void look_for_a_successor();
    void call_back();
    void end_agent();
    Duration question_limit() const;
    // --- whom PostgreSQL follows (upstream.cc)
    syncrep::Naming naming() const;
    Upstream upstream(const MemberName& member) const;
    std::optional<MemberName> following() const;
    bool follows_as_it_should(const Member& member) const;

    AgentState state_;
    PostgresConfig own_postgres_;  // the section of the member's own file
    Restarts restarts_;
    Requests requests_;
    Upgrades upgrades_;
    Sites sites_;
    RestApi rest_;
    Ports ports_;
    std::move_only_function<void(std::string)> on_exit_;
    Decide decide_;
    StoreMirror mirror_;
    StoreTrust trust_;
    Lease lease_;
    Instance instance_;
    Questions questions_;
    LeaderWatch leader_watch_;
    AddressWatch address_watch_;
    Publisher publisher_;
    SlotKeeper slots_;
    TakeoverClock takeover_clock_;
    DelayedStandby delay_;
    ha::Memory memory_;
    Timer timer_;
    bool step_pending_ = false;
    bool renew_lock_ = false;  // the latest decision keeps the lock
    OwedReload reload_;
    std::optional<Revision> found_sync_;       // the revision of `sync` when this agent started
    std::vector<SyncRecord> sync_attempts_;    // writes of `sync` that may still happen
    std::optional<Revision> uncertain_sync_;   // a write that replaces this revision may still happen
    std::optional<Revision> config_revision_;  // of the configuration that was last looked at
    std::string applied_config_;
    Callbacks callbacks_;
    Instant lock_checked_at_;
    Lsn lock_checked_with_;               // the primary's position then
    std::optional<Upstream> pointed_to_;  // what PostgreSQL was last told to follow
    std::set<MemberName> streaming_;      // who says that it streams
    Upstream former_upstream_;            // the same, also by another program
    Instant former_right_;                // see Doubt::right_until
    std::string store_warning_;
    std::optional<std::string> exit_why_;  // the agent exits as soon as no write is under way
    std::optional<Instant> ending_;        // when shutdown() was called
    Then on_end_;
    Scope scope_;
};

}  // namespace pgherd::agent
