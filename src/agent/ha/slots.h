// Replication slots: which physical ones a member keeps, how far standbys may advance them, and what logical
// ones ask of the members. The names are Patroni's.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "cluster/model/postgres_state.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"

namespace pgherd::ha {

// The name that Patroni gives to the slot: lower case; '-' and '.' become '_'; other characters become "u"
// and their number in at least four decimal digits; at most 63 characters. (Patroni also lowers the case of
// letters beyond ASCII.)
std::string slot_name(const MemberName& member);

struct SlotInput {
    MemberName self;
    bool leads = false;  // in a standby cluster, too
    bool may_lead = true;
    const ClusterView* cluster;
    const DynamicConfig* config;
    std::map<std::string, Lsn> positions;  // of the leader's slots, as it has last told them
    // When each member's slot was last one of a member that is there. It is kept for member_slots_ttl.
    std::map<std::string, Instant> last_seen;
    Instant now;
    // What the members have told a leader that has lost the store. Their records stand still meanwhile.
    std::map<MemberName, Lsn> reached = {};
    std::set<std::string> in_use = {};  // the local slots that are active
    bool may_drop = true;               // PostgreSQL is running, and the cluster is not paused
    bool agent_is_new = false;          // this is the first call since the agent started
};

// The slots that this member keeps, with their positions. Position 0 leaves an existing slot as it is. A
// member keeps slots for those that stream from it. One that may lead also keeps the slots of all others, so
// that a failover does not lose their WAL: at the positions that the leader has published, or that the
// members have reached which stream from another one.
std::map<std::string, Lsn> wanted_slots(const SlotInput& input);
// The slots of members that the leader publishes as `retain_slots`, for whoever leads next.
std::vector<std::string> retained_slots(const SlotInput& input);
// Brings `last_seen` up to date. Standbys, and an agent that has just started, adopt the stored
// `retain_slots`.
void note_slots(std::map<std::string, Instant>& last_seen, const SlotInput& input);

// The physical slots of the standbys for which the primary holds back the consumers of logical slots: those
// that may take over. One that is gone holds nobody back, unless commits wait for it, too. `before` is the
// last result.
std::vector<std::string> awaited_slots(const ClusterView& cluster, const DynamicConfig& config,
                                       const PostgresState& primary, const std::vector<std::string>& before);

// When a standby that has lacked the copy of a logical slot for `waited` restarts to get it. Standbys take
// turns, and none restarts while commits wait for it.
enum class CopyTurn {
    later,
    when_not_synchronous,  // it asks to be left out of the synchronous set first
    now,
    by_hand,  // commits must wait for a standby, and there is no other
};
CopyTurn copy_turn(const MemberName& self, const ClusterView& cluster, const DynamicConfig& config,
                   Duration waited);

}  // namespace pgherd::ha
