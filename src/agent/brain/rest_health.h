// Health checks: a load balancer, Kubernetes or a monitor asks for a path and gets the answer as a status
// code, as from Patroni. They are stricter than Patroni's where a server has its role but cannot serve.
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
// maximum_lag_on_failover). With `mode=write` what was received counts, not what was replayed; otherwise
// replay must not stand still. A member whose postmaster hangs is never ready.
int readiness_status(const AgentState& state, const HttpRequest& request);

}  // namespace pgherd::agent
