// The cluster as the store shows it: every record parsed, with the revision that a compare-and-swap needs.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/dynamic_config.h"
#include "cluster/model/member.h"
#include "cluster/model/slot_state.h"
#include "cluster/model/timeline_set.h"
#include "cluster/model/upgrade.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd {

// `leader`: who holds the lock.
struct LeaderRecord {
    MemberName name;
    Revision modified;
    LeaseId lease;
    Revision created = {};  // not `modified`: the lock was not free when it was taken
};

// `failover`: a wish of an operator. With `leader` it is a switchover, without a failover.
struct FailoverRequest {
    MemberName leader;
    MemberName candidate;  // JSON key "member"
    std::optional<WallTime> scheduled_at;
    Revision modified;

    bool empty() const { return leader.empty() && candidate.empty() && !scheduled_at; }
};

// `sync`: who may take over without losing an acknowledged commit.
struct SyncRecord {
    MemberName leader;
    int quorum = 0;
    std::vector<MemberName> standbys;  // sorted, JSON key "sync_standby", comma separated
    Revision modified;                 // 0 = the record does not exist

    bool empty() const { return leader.empty(); }
    bool contains(const MemberName& name) const;  // as a standby
};

// The end of a WAL record up to which commits have been acknowledged. Every later leader must have it.
struct Acknowledged {
    SystemId system_id;  // a major upgrade starts the timelines anew
    WalPosition position;
};

// `status`: what the leader last said of itself.
struct StatusRecord {
    std::optional<Lsn> optime;
    std::map<std::string, Lsn> slots;
    std::vector<std::string> retain_slots;
    std::optional<Acknowledged> acknowledged = {};  // pgherd's own key, with synchronous replication
    BrokenSlots broken_slots = {};                  // pgherd's own key
};

struct HistoryLine {
    Timeline timeline;
    Lsn lsn;
    std::string reason;
    std::string timestamp;  // ISO; empty when the promotion was not seen
    MemberName leader;
};

// `timeline` (pgherd's own record): the highest timeline number that was ever claimed for a promotion, and by
// whom. A number is claimed before PostgreSQL uses it, so that no two histories ever have the same.
struct TimelineClaim {
    Timeline timeline;
    MemberName member;
    Revision modified;  // 0 = the record does not exist
    // The number is for restored data, which has not taken over yet.
    bool for_restore = false;
    // Where the history of the latest restored data begins. Who is on an earlier timeline still has the data
    // from before the restore. 0 = the data was never restored.
    Timeline restored;
    // Timelines that a promotion has left without proof that the new leader had all acknowledged commits.
    TimelineSet unverified = {};
};

// `era` (pgherd's own record): absent until the store has lost records for the first time. Its number rises
// when a member notices such a loss, and again when the records are right. Revisions compare within an era
// only.
struct EraRecord {
    std::int64_t number = 0;
    bool lost = false;  // what was written before this record cannot be trusted
    SystemId system_id;
    Revision modified;  // 0 = the record does not exist
};

struct ClusterView {
    Revision revision;  // of the store, when this view was read
    std::optional<LeaderRecord> leader;
    std::map<MemberName, Member> members;
    bool initialize_exists = false;      // somebody bootstraps, or has
    std::optional<SystemId> initialize;  // known once the bootstrap is done
    LeaseId
        initialize_lease;  // while a pgherd member bootstraps: its lease, so that a dead one is no obstacle
    std::optional<Revision> config_revision;  // absent = no configuration yet
    std::optional<DynamicConfig> config;      // absent when missing or not understood
    std::string config_error;                 // why it was not understood
    std::optional<FailoverRequest> failover;
    SyncRecord sync;
    StatusRecord status;
    std::vector<HistoryLine> history;
    TimelineClaim claim;
    EraRecord era;
    std::optional<UpgradeRecord> upgrade;        // the latest attempt, also one that has ended
    std::map<MemberName, std::string> failsafe;  // member -> api_url

    bool unlocked() const { return !leader || leader->name.empty(); }
    bool led_by(const MemberName& name) const { return leader && leader->name == name; }
    const Member* member(const MemberName& name) const;
    const Member* leader_member() const;
};

// What every list of members says of one, in Patroni's words.
struct Listing {
    std::string_view role;   // "leader", "standby_leader", "sync_standby", "quorum_standby", "replica"
    std::string_view state;  // of a standby that replicates: how it does, such as "streaming"
    // Bytes behind what the leader has last said of itself; absent for the leader, and where a position is
    // not known. Members of Patroni before 4 publish one position only, of which `lag` tells.
    std::optional<std::uint64_t> receive_lag, replay_lag, lag;
};
Listing list_member(const ClusterView& view, const DynamicConfig& config, const Member& member);

}  // namespace pgherd
