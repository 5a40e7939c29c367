// The body of GET /patroni and of the health checks: what a member says about itself.
//
// Patroni writes the same body without pgherd's own keys, and earlier releases lack some of those.
// docs/reference/rest-api.md describes each key.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/api/site_status.h"
#include "cluster/model/member.h"
#include "cluster/model/peer.h"
#include "cluster/model/troubles.h"
#include "cluster/patroni/records.h"
#include "cluster/patroni/tags.h"
#include "lib/json/codec.h"

namespace pgherd::api {

using PendingRestart = std::map<std::string, PendingRestartReason>;  // by parameter, or kServerVersion

// A primary has `location`, a standby the other fields.
struct WalStatus {
    std::optional<std::uint64_t> location;
    std::optional<std::uint64_t> received_location;
    std::optional<std::uint64_t> replayed_location;
    std::optional<std::string> replayed_timestamp;
    bool paused = false;

    Lsn furthest() const;  // 0 if the member reports no position
};

// A row of pg_stat_replication.
struct Receiver {
    std::string usename;
    std::string application_name;
    std::optional<std::string> client_addr;
    std::string state;
    std::string sync_state;
    int sync_priority = 0;

    bool streams() const { return state == kStreaming; }
    bool confirms() const { return streams() && (sync_state == "sync" || sync_state == "quorum"); }
};

struct PlannedRestart {
    std::string schedule;
    std::string role;
    std::string postgres_version;
    std::optional<std::int64_t> timeout;  // seconds
    bool restart_pending = false;

    static PlannedRestart of(const ScheduledRestart& restart);
};

struct AgentIdentity {
    std::string version;  // of Patroni, or of the Patroni that pgherd is compatible with
    std::string scope;
    std::string name;
};

struct MemberStatus {
    MemberState state = MemberState::stopped;
    bool unresponsive = false;  // PostgreSQL runs, but does not answer its agent
    Role role = Role::uninitialized;

    // These are known only while PostgreSQL answers.
    std::string postmaster_start_time;
    int server_version = 0;
    std::optional<WalStatus> xlog;
    bool reads_own_wal = false;
    bool wal_unverified = false;
    bool replay_stands_still = false;
    std::vector<std::string> uncopied_slots;
    bool sync_standby = false;
    bool quorum_standby = false;
    std::uint32_t timeline = 0;
    std::string replication_state;
    std::vector<Receiver> replication;

    // The cluster as this member sees it.
    bool pause = false;
    bool cluster_unlocked = false;
    bool failsafe_mode_is_active = false;
    bool failsafe_mode_unknown = false;
    std::optional<std::int64_t> leader_missed;
    std::int64_t former_leaders_left = 0;
    std::int64_t leader_settled = 0;
    std::optional<std::int64_t> era;
    JsonObject recalls;
    std::int64_t dcs_last_seen = 0;

    // Its health.
    bool store_unreachable = false;
    std::string ailment;
    std::string ailment_text;
    std::string needs_operator;
    Troubles troubles;
    Troubles warnings;
    std::optional<SiteStatus> site;  // of the leader, if there are two sites

    // Its agent and its configuration.
    Tags tags;
    std::string database_system_identifier;
    bool pending_restart = false;
    PendingRestart pending_restart_reason;
    std::vector<std::string> awaited_limits;  // see PostgresState
    bool settings_due = false;
    std::map<std::string, std::string> parameters_not_in_force;
    std::optional<PlannedRestart> scheduled_restart;
    bool crashed_lately = false;
    bool watchdog_failed = false;
    std::optional<std::uint64_t> room;
    std::string agent_id;  // see Member
    AgentIdentity agent;

    bool running() const { return state == MemberState::running && !unresponsive; }
    bool runs_as_leader() const {
        return running() && (role == Role::primary || role == Role::standby_leader);
    }
    bool streams() const { return replication_state == kStreaming; }
    // A member calls itself the primary as soon as its promotion begins, but has no `location` until the end.
    bool promoted() const { return xlog && xlog->location; }
};

void fields(Codec& codec, WalStatus& wal);
void fields(Codec& codec, Receiver& receiver);
void fields(Codec& codec, PlannedRestart& restart);
void fields(Codec& codec, AgentIdentity& agent);
void fields(Codec& codec, MemberStatus& status);

// Fails if the text is not a member's status, such as the error page of a proxy.
Result<MemberStatus> parse_member_status(std::string_view body);
// What an election needs of that body. Fails if it has no WAL position; the peer then counts as unreachable.
Result<PeerStatus> parse_peer_status(std::string_view body);
// Who has sent that body, whether or not its PostgreSQL runs.
Result<PeerAgent> parse_peer_agent(std::string_view body);

}  // namespace pgherd::api
