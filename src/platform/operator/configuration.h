// Brings a dynamic configuration into a running cluster, and tells when it is at work.
#pragma once

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

// PostgreSQL checks the parameters. This comes before all other changes, so that a mistake changes nothing.
void plan_config_check(const Observed& observed, const JsonObject& wanted, Plan& plan);
// Changes it; or, if the store has it already, says which member does not work with it yet.
void plan_config(const Observed& observed, const JsonObject& wanted, Plan& plan);

// The parameters of a member that wait for a restart, with commas between; empty = none.
std::string parameters_awaiting_restart(const Answers& answers);

}  // namespace pgherd::kube_operator
