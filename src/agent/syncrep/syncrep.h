// The synchronous set, one safe step at a time.
//
// Invariant: every standby in the record `sync` has each acknowledged commit, so it may take over. For that
// its name must be in synchronous_standby_names, and it must have flushed what was written before its name
// was there.
//
// - To remove a standby, the record is shrunk first, and PostgreSQL is changed afterwards.
// - To add one, PostgreSQL is changed first. When the standby has flushed what was there at that moment, it
//   is written into the record.
//
// With quorum commit PostgreSQL waits for `numsync` standbys, and a new leader may miss `quorum` voters of
// the record. At every step numsync + quorum >= the number of all voters and standbys, so that the two groups
// meet.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "agent/syncrep/receivers.h"
#include "cluster/model/cluster.h"
#include "cluster/model/postgres_state.h"
#include "cluster/model/reach.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"

namespace pgherd::syncrep {

// synchronous_standby_names, parsed. `other`: a form that pgherd does not write.
struct SyncNames {
    enum class Method { none, first, any, other } method = Method::none;
    int count = 0;
    std::vector<MemberName> names;  // sorted
    bool operator==(const SyncNames&) const = default;
};
SyncNames parse_names(std::string_view text);
std::string render_names(const SyncNames& names);  // "" for none; names quoted where needed

struct Input {
    MemberName self;
    const DynamicConfig* config;
    const SyncRecord* record;       // as read with the current view
    bool record_uncertain = false;  // an earlier write may still arrive and change it
    const std::map<MemberName, Member>* members;
    const PostgresState* pg;
    // The WAL position when the current synchronous_standby_names took effect. If it is not known, the names
    // must be set again before a standby counts as caught up.
    std::optional<Lsn> noted_lsn;
    std::string user_names;  // what users have configured, for the time when synchronous mode is off
    Naming naming = {};
    Reaches reaches = {};
};

struct Done {};      // the set is as it should be
struct Wait {};      // no standby streams, and commits wait for one
struct CatchUp {};   // the record can follow PostgreSQL's setting as soon as standbys have flushed more
struct SwapRecord {  // replace the record if it has not changed since record.modified
    SyncRecord record;
};
struct SetNames {  // set synchronous_standby_names, wait until every process uses it, and note the WAL
                   // position
    std::string names;
};
using Step = std::variant<Done, Wait, CatchUp, SwapRecord, SetNames>;

// The synchronous_standby_names for a server that is about to become a primary with this record. With it,
// nothing is acknowledged that the members of the record lack.
SyncNames names_for(const SyncRecord& record, const MemberName& self, const DynamicConfig& config);

// The setting for these members, with the names under which they connect.
std::string setting_for(SyncNames members, const Naming& naming);

// The record as a new leader takes it over from its predecessor, before its promotion.
SyncRecord taken_over(SyncRecord record, const MemberName& self, const DynamicConfig& config);

// Members under whose name somebody else receives WAL, too. They cannot be synchronous meanwhile.
std::vector<MemberName> impersonated(const Input& input);

// The end of a record up to which this primary has acknowledged commits; nothing if it cannot be told now.
std::optional<WalPosition> acknowledged_position(const PostgresState& pg);

// The next step of a leader that runs as a primary.
Step next_step(const Input& input);

// The next step of a standby that has the lock and is to be promoted; nothing: it may be promoted now. The
// new leader takes the record over, so that no other member of the old set can be promoted beside it.
std::optional<Step> before_promotion(const Input& input);

}  // namespace pgherd::syncrep
