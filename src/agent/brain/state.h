// What the REST API shows of the agent.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/brain/gateways.h"
#include "agent/ha/decision.h"
#include "agent/ha/failsafe.h"
#include "agent/ha/observation.h"
#include "agent/health/commit_watch.h"
#include "cluster/api/site_status.h"
#include "cluster/api/steward_report.h"
#include "cluster/model/agent_config.h"
#include "cluster/model/cluster.h"
#include "cluster/model/recollection.h"
#include "lib/base/histogram.h"

namespace pgherd::agent {

// The version of Patroni whose behaviour the REST API has.
inline constexpr std::string_view kPatroniVersion = "4.1.0";

struct AgentState {
    AgentConfig config;
    std::optional<Build> build;
    std::string agent_id;   // see Member
    Recollection recalls;   // of the store
    ha::Observation seen;   // the latest
    ha::Decision decision;  // the latest
    Member published;       // the record of this member
    Instant started;
    Instant last_decision;     // for /liveness
    WallTime store_last_seen;  // for dcs_last_seen
    std::string progress;      // of the running operation; empty: none
    bool failsafe_active = false;
    Revision settled;             // see PeerStatus
    bool settings_due = false;    // PostgreSQL has not read the newest ones yet, or has not told since
    std::string request_refusal;  // why this leader last refused a switchover
    std::optional<ScheduledRestart> scheduled_restart;
    // This standby is about to restart with copies of logical slots, so no commit shall wait for it.
    bool restarts_for_slots = false;
    bool waits_out_delay = false;               // see cluster/model/apply_delay.h
    std::vector<std::string> retained_slots;    // slots of members, also of some that are away
    std::vector<std::string> uncopied_slots;    // permanent logical ones that a promotion here would lose
    std::map<std::string, Lsn> failsafe_slots;  // as the leader has last told them without the store
    Troubles troubles;                          // of the agent itself
    Troubles warnings;                          // troubles that the agent's configuration tolerates
    bool lacks_watchdog = false;                // the guard requires a watchdog that is not usable
    std::map<std::string, std::uint64_t> rule_counts;  // how often each rule decided
    std::map<std::string, Duration> operation_took;    // the last successful one of each kind
    std::map<std::string, Histogram> takeovers;        // by this member, each of their phases
    Histogram renewals;                                // of the lease, by the store
    Histogram observations;                            // of PostgreSQL
    health::CommitWatch commits;
    // What the steward beside this agent has last told of itself. It has no say in who leads.
    api::StewardUpdate steward;
    std::optional<Instant> steward_reported;
    // It counts as running until the steward lists it (gate.h).
    struct UnlistedOperation {
        std::string id;
        api::OperationKind kind;
        Instant until;
    };
    std::optional<UnlistedOperation> unlisted_operation;
    Gateways gateways;
    std::optional<api::SiteStatus> site;
    std::optional<std::int64_t> site_key_step;  // see Member

    // A steward reports every 15 s at least.
    bool steward_is_silent() const {
        return steward_reported && seen.now - *steward_reported > std::chrono::seconds(40);
    }
    bool paused() const { return seen.config.pause; }
    // This member has the lock, and its time has not run out.
    bool leads() const {
        return seen.cluster && seen.cluster->led_by(config.name) && seen.now < seen.lock_valid_until;
    }
    // It leads, or members have confirmed it while the store is silent. Clients need not know the difference.
    bool serves_as_leader() const {
        bool kept = seen.config.failsafe_mode && seen.cluster && seen.pg.primary() &&
                    (seen.cluster->unlocked() || seen.cluster->led_by(config.name)) &&
                    seen.now < ha::failsafe_until(seen);
        return leads() || kept || (seen.doubt && seen.pg.primary() && seen.now < seen.doubt->right_until);
    }
    // This member has confirmed a leader that cannot reach the store …
    bool bound_in_failsafe() const {
        return seen.failsafe_leader && *seen.failsafe_leader != config.name &&
               seen.now < seen.failsafe_leader_until;
    }
    // … or may have done so before its agent was started. Candidates must know that.
    bool unsure_in_failsafe() const {
        return (seen.config.failsafe_mode || !seen.cluster) && seen.now < seen.failsafe_unsure_until;
    }
    // This standby is told to end. It may still vote, but nobody shall count on it from now on, unless
    // the lock is free and no other standby may take it.
    bool standby_leaves() const {
        if (!seen.asked.to_end || !seen.pg.standby() || paused() || !seen.cluster) return false;
        const ClusterView& view = *seen.cluster;
        const bool only_heir = view.unlocked() && view.sync.standbys == std::vector{config.name};
        return !view.sync.empty() && !view.led_by(config.name) && !only_heir;
    }
    bool upgrade_holds() const {
        return seen.cluster && seen.cluster->upgrade && seen.cluster->upgrade->holds();
    }
    bool standby_cluster() const { return seen.config.standby_cluster.has_value(); }
};

}  // namespace pgherd::agent
