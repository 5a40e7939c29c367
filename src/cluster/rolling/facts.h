// What the planner of rolling changes knows about a cluster, and the one test of whether a member is ready.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/api/cluster_status.h"
#include "cluster/api/operation.h"

namespace pgherd::rolling {

enum class Need : std::uint8_t {
    nothing,
    restart,      // for changed parameters or another minor version
    replacement,  // of its pod
    removal,      // from the cluster
};

struct Member {
    std::string name;
    bool leads = false;
    // It runs. A standby also streams close behind the leader, unless it has the tag `nostream`.
    bool ready = false;
    bool leaving = false;  // its pod is being deleted
    bool synchronous = false;
    bool replayed = true;  // it could be promoted without a long recovery
    Tags tags;
    Need need = Need::nothing;

    // For a restart.
    bool settled = true;  // it has read the current configuration, so `pending` is complete
    api::PendingRestart pending;
    std::vector<std::string> awaited_limits;     // those of `pending` that a restart would not apply yet
    std::map<std::string, std::string> refused;  // parameters that it runs without, and why
    int version = 0;                             // that it runs, as server_version_num; 0 = not known
    std::string started;                         // when its PostgreSQL was started
};

struct Facts {
    std::vector<Member> members;  // sorted by name
    std::size_t expected = 0;     // fewer members than this are not ready as a cluster
    bool paused = false;
    SynchronousMode synchronous_mode = SynchronousMode::off;  // off in a standby cluster
    std::vector<api::OperationKind> running;                  // other operations
    std::set<std::string> attempts;                           // Step::attempt of the restarts so far
    // In a standby cluster, the limits that its source has not lowered. They are in no member's `pending`.
    std::vector<std::string> awaited_from_source;

    Member& member(const std::string& name);  // adds one that is not ready, if there is none
    void note_running(const std::vector<api::Operation>& operations);
};

// From the store's listing alone. No member has a need yet.
Facts facts_of(const api::ClusterStatus& cluster, const DynamicConfig& config);

// The records in the store may be older than the latest restart, so whoever can also asks the members. A
// member that is missing from `statuses` is not ready.
using Statuses = std::map<std::string, api::MemberStatus>;
Facts facts_of(const api::ClusterStatus& cluster, const DynamicConfig& config, const Statuses& statuses);

enum class RestartFor : std::uint8_t { anything, minor_version };
// Gives the need `restart` to the members that have one pending.
void want_restarts(Facts& facts, RestartFor cause = RestartFor::anything);

// The version that a restart would bring, as server_version_num.
int installed_version(const Member& member);

}  // namespace pgherd::rolling
