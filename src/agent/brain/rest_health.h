// Health checks: a load balancer, Kubernetes or a monitor asks for a path and gets the answer as a status
// code, as from Patroni.
#pragma once

#include <optional>

#include "agent/brain/state.h"
#include "lib/ports/http.h"

namespace pgherd::agent {

// 200 or 503. Nothing: `request.path` is no health check.
std::optional<int> health_status(const AgentState& state, const HttpRequest& request);

// 503 when the agent has not decided anything for longer than the ttl (on a standby, twice that).
int liveness_status(const AgentState& state);
// 200 when this member leads, or streams and lags by no more than the parameter `lag` (by default
// maximum_lag_on_failover). With `mode=write` what was received counts, not what was replayed.
int readiness_status(const AgentState& state, const HttpRequest& request);

}  // namespace pgherd::agent
