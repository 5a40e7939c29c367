// The bodies of the REST API's read endpoints, as Patroni 4.1 writes them.
#pragma once

#include <optional>

#include "agent/brain/state.h"
#include "agent/health/verdict.h"
#include "cluster/api/cluster_status.h"
#include "cluster/model/peer.h"

namespace pgherd::agent {

// For GET /patroni and every health check. Other members read it before they take the lock. Without `xlog`
// they count this member as unreachable.
api::MemberStatus member_status(const AgentState& state);
api::ClusterStatus cluster_status(const AgentState& state);
// Both give nothing if there is no such record, or failsafe mode is off.
std::optional<JsonObject> config_body(const AgentState& state);
std::optional<JsonObject> failsafe_body(const AgentState& state);

// PostgreSQL runs and answers.
bool answers(const AgentState& state);
// The record `sync` names this standby, and the cluster is in the mode that `quorum` says.
bool is_sync_standby(const AgentState& state, bool quorum);
std::optional<SystemId> system_id(const AgentState& state);
PeerIdentity identity(const AgentState& state);
std::int64_t epoch_seconds(WallTime time);
// For GET /steward: what the steward has reported, and whether it has stopped doing so.
api::StewardReport steward_report(const AgentState& state);
// This member's part of the verdict.
std::vector<health::Check> own_checks(const AgentState& state);
// For GET /mark: a few letters that stand for who leads, the states of all members, and whatever needs a
// person. Whoever shows these things asks `GET /mark?is=LETTERS`, which fails once one of them has changed.
std::string mark_of(const AgentState& state);

}  // namespace pgherd::agent
