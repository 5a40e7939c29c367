// A member of the cluster as it describes itself in the store, in the record `members/NAME`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/model/upgrade.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"
#include "lib/json/json.h"

namespace pgherd {

// The states a member publishes; the order is Patroni's and appears as a number in /metrics.
enum class MemberState {
    initdb,                   // "initializing new cluster"
    initdb_failed,            // "initdb failed"
    custom_bootstrap,         // "running custom bootstrap script"
    custom_bootstrap_failed,  // "custom bootstrap failed"
    creating_replica,         // "creating replica"
    running,                  // "running"
    starting,                 // "starting"
    bootstrap_starting,       // "starting after custom bootstrap"
    start_failed,             // "start failed"
    restarting,               // "restarting"
    restart_failed,           // "restart failed"
    stopping,                 // "stopping"
    stopped,                  // "stopped"
    stop_failed,              // "stop failed"
    crashed,                  // "crashed"
};

enum class Role { primary, standby_leader, replica, demoted, promoted, uninitialized };

std::string_view to_string(MemberState state);
std::string_view to_string(Role role);
std::optional<MemberState> parse_member_state(std::string_view text);
std::optional<Role> parse_role(std::string_view text);  // "master" is read as primary

// Values of Member::replication_state. Patroni also publishes the other states of a WAL receiver.
inline constexpr std::string_view kStreaming = "streaming";
inline constexpr std::string_view kInArchiveRecovery = "in archive recovery";

// The tags of a member. `all` keeps every tag as written, also those that pgherd does not know.
struct Tags {
    bool nofailover = false;
    std::optional<int> failover_priority;  // 0 = never
    bool nosync = false;
    std::optional<int> sync_priority;
    bool clonefrom = false;
    bool noloadbalance = false;
    bool nostream = false;
    bool plain_application_name = false;  // see Member::qualifies_names
    MemberName replicatefrom;
    JsonObject all;

    bool may_lead() const { return !nofailover && failover_priority.value_or(1) > 0; }
    bool may_sync() const { return !nosync && sync_priority.value_or(1) > 0; }
};

struct PendingRestartReason {
    std::string old_value;
    std::string new_value;
};

struct ScheduledRestart {
    WallTime at;
    std::string postmaster_start_time;  // only this very postmaster is restarted
    std::optional<Role> role;
    std::string postgres_version;  // only when the server is older
    std::optional<Duration> timeout;
    bool restart_pending = false;  // only when a restart is pending
};

// A build of pgherd.
struct Build {
    std::string version;  // "0.2.0"
    std::string commit;   // "1a2b3c4", "1a2b3c4-dirty" or "unknown"
};

struct Member {
    MemberName name;
    std::string conn_url;  // postgres://host:port/db
    std::string api_url;   // http[s]://host:port/patroni
    std::string proxy_url;
    MemberState state = MemberState::stopped;
    Role role = Role::uninitialized;
    std::string version;  // the Patroni version that the member is compatible with
    // pgherd's own key. Patroni and pgherd 0.1.0 do not write it.
    std::optional<Build> build;
    Tags tags;
    bool pending_restart = false;
    std::map<std::string, PendingRestartReason> pending_restart_reason;
    std::optional<Lsn> xlog_location;
    std::optional<Lsn> receive_lsn;
    std::optional<Lsn> replay_lsn;
    std::string replication_state;  // "streaming", "in archive recovery" or empty
    std::optional<Timeline> timeline;
    // False from a promotion until the first checkpoint after it has finished; absent afterwards.
    std::optional<bool> checkpoint_after_promote;
    std::optional<ScheduledRestart> scheduled_restart;
    bool pause = false;  // the member has applied the pause
    // pgherd's own key: as a candidate it asks the voters whether they have confirmed a leader in failsafe
    // mode.
    bool failsafe_votes = false;
    // pgherd's own key: the leader is about to stop its PostgreSQL. Poolers hold their clients meanwhile.
    bool handing_over = false;
    // pgherd's own key: a standby is about to stop its PostgreSQL. Gateways move their sessions away.
    bool stopping = false;
    // pgherd's own keys: the leader will stop its PostgreSQL once the gateways have prepared for that, and
    // expects this member to take over.
    bool preparing = false;
    MemberName successor;
    bool dry_run = false;  // pgherd's own key: no stop will follow that preparation
    // pgherd's own key: a process of its primary has crashed in the last minutes, and the cluster has failed
    // over for such a crash.
    bool crashed_lately = false;
    // pgherd's own key: its PostgreSQL and its REST API offer TLS. Absent: it does not say.
    std::optional<bool> tls;
    // The next three are pgherd's own keys, too (docs/internals/ha.md, "Before the lease ends"). This member
    // leaves a leader whose lock was taken by another one.
    bool leaves_former_leaders = false;
    // It does not hear the leader, and too few others are there to confirm that. The leader shall answer by
    // its own record. Each question has a number of its own …
    std::optional<std::int64_t> asks_leader;
    std::map<MemberName, std::int64_t> answered;  // … which the leader repeats for who has asked
    // pgherd's own key: it knows the names NAME@CLUSTER under which synchronous standbys connect
    // (src/agent/syncrep/receivers.h).
    bool qualifies_names = false;
    bool knows_sites = false;  // pgherd's own key: it obeys `site_state`
    // pgherd's own key: SiteSecrets::key_step() of its copy. Absent: it cannot replace the key of a link.
    std::optional<std::int64_t> site_key_step;
    std::vector<std::string>
        operations;  // pgherd's own key: those of the leader's steward that forbid others
    // pgherd's own key: the number in the record `era` that it has last seen. Absent: it does not notice when
    // the store loses records.
    std::optional<std::int64_t> era;
    std::optional<UpgradeReport> upgrade;  // pgherd's own key, while a major upgrade is under way
    // The next two are pgherd's own keys (docs/internals/ha.md, "Who counts as a member"). The agent draws
    // its id when it starts, so a copy of the member has another one.
    std::string agent_id;
    std::vector<std::string>
        unreachable;     // of the leader: the members that it cannot reach at their addresses
    JsonObject unknown;  // keys of a newer or a foreign member

    bool running() const { return state == MemberState::running; }
    bool streams() const { return replication_state == kStreaming; }
    bool takes_writes() const { return running() && role == Role::primary; }
    std::string host() const;    // from conn_url, empty if malformed
    std::uint16_t port() const;  // from conn_url, 5432 by default
};

}  // namespace pgherd
