// The events of GET /events: a snapshot of the cluster, and the changes that keep it up to date.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/cluster_status.h"

namespace pgherd::api {

struct ClusterProblem {
    std::string kind;  // a health::Kind, or one that a later release has added
    std::optional<std::string> member;
    std::string text;
};

// The event `cluster`. Most other events are named after the key of it that they replace.
struct ClusterSnapshot : ClusterStatus {
    std::optional<std::string> lock_holder;
    std::optional<std::string> primary;       // the lock holder, once it runs as a primary
    std::optional<std::string> handing_over;  // the lock holder, when it is about to stop
    bool upgrading = false;                   // all servers stop for a major upgrade
    JsonObject config;
    bool stale = false;  // the agent has lost the store
    std::vector<ClusterProblem> problems;
    Troubles troubles;
    Json decision;
};

void fields(Codec& codec, ClusterProblem& problem);
void fields(Codec& codec, ClusterSnapshot& snapshot);

enum class Change : std::uint8_t {
    none,       // the event is unreadable, or is not about the snapshot
    positions,  // only WAL positions, which move all the time
    config,     // the configuration, and possibly everything else
    other,
};
Change apply_event(ClusterSnapshot& snapshot, std::string_view type, std::string_view data);

}  // namespace pgherd::api
