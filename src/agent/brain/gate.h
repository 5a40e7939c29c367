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

// The running operation that forbids this one. A second one of the same kind is left to whoever runs it.
std::optional<api::OperationKind> forbidding_operation(const AgentState& state, api::OperationKind wanted);
std::optional<CommandAnswer> refuse_overlap(const AgentState& state, api::OperationKind wanted);

}  // namespace pgherd::agent
