// Every request that begins an operation asks here whether a running one forbids it. The table is in
// cluster/api/operation.cc. A failover never asks, whether it is automatic or requested.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/brain/commands.h"
#include "agent/brain/state.h"
#include "cluster/api/operation.h"

namespace pgherd::agent {

// The operations of this member's steward that forbid others, for Member::operations.
std::vector<std::string> exclusive_operations(const AgentState& state);

// An order counts as running from when it is forwarded, and an import also while the steward reads its record
// again.
void note_order(AgentState& state, const api::Order& order);
void note_report(AgentState& state, const api::StewardReport& next);

// An import outlives a restart and a change of the leader, whose steward must first read its record. A
// steward that is down holds nothing up for long.
bool steward_has_yet_to_report(const AgentState& state);

// The running operation that forbids this one. A second one of the same kind is left to whoever runs it.
std::optional<api::OperationKind> forbidding_operation(const AgentState& state, api::OperationKind wanted);
std::optional<CommandAnswer> refuse_overlap(const AgentState& state, api::OperationKind wanted);

}  // namespace pgherd::agent
