// Whether a cluster is usable and whole. verdict.h adds the checks of its members.
//
// Usable: a leader takes writes, or in a standby cluster gets WAL. Whole: every member that should be there
// runs, follows and serves its readers, and one of them could take over.
//
// Who should be there is told by the key `members` of the configuration, if there is one, and by the traces
// that a member leaves when its record ends with its lease: its name in the records `sync` and `failsafe`,
// and its slot in `status`. The leader removes the last trace after member_slots_ttl, so a member that was
// taken away on purpose is not missed for ever.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/health/ailment.h"
#include "cluster/api/member_status.h"
#include "cluster/model/cluster.h"

namespace pgherd::health {

// The key of the configuration that says how many members the cluster should have at least.
inline constexpr std::string_view kMembersKey = "members";

enum class Kind {
    no_writes,
    member_down,
    member_gone,
    not_streaming,
    replay,
    no_successor,
    paused,
    store,
    // Only with reports:
    no_answer,
    disagreement,
};
// Those that the records alone can show.
inline constexpr std::array kKindsInRecords{Kind::no_writes,     Kind::member_down, Kind::member_gone,
                                            Kind::not_streaming, Kind::replay,      Kind::no_successor,
                                            Kind::paused,        Kind::store};
std::string_view to_string(Kind kind);

struct Problem {
    Kind kind;
    MemberName member;  // empty: it concerns the whole cluster
    std::string text;   // whole sentences: what is wrong …
    std::string hint;   // … and what to do

    std::string with_hint() const { return text + " " + hint; }
};

// What members answer to GET /patroni; an error if one was asked in vain. A record in the store outlives its
// member by up to a lease, and does not show an agent that hangs, so whoever can also asks the members.
using Reports = std::map<MemberName, Result<api::MemberStatus>>;

// Empty if the cluster is usable and whole. What a member reports counts more than its record; a member
// without an entry in `reports` is judged by its record alone.
std::vector<Problem> judge(const ClusterView& view, const Reports& reports = {});

// Why the records show no leader in office: one that takes writes, or that runs as the leader of a standby
// cluster.
std::optional<Problem> why_no_writes(const ClusterView& view);

// Whether a change of the leader has come to its end. It also has when the new leader is in office, but its
// users or its settings keep writes out: waiting would not change that.
bool change_is_over(const ClusterView& view);

Problem lacks_store(const MemberName& member);

}  // namespace pgherd::health
