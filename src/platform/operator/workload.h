// The objects that a PostgresCluster owns. An object is applied only if it differs from what it should be.
#pragma once

#include <string>
#include <vector>

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// What the members need in order to run; the StatefulSet is the last.
// `first_config`: the dynamic configuration of a new cluster, without hashes.
std::vector<JsonObject> wanted_member_objects(const Observed& observed, const Resource& resource,
                                              int replicas, const JsonObject& first_config);
// The members' Services and their PodDisruptionBudget, on which no other object depends.
std::vector<JsonObject> wanted_services(const Observed& observed, const kubernetes::Shape& shape);
bool is_service_or_budget(const JsonObject& object);

// Warns if the admission policies do not apply to this cluster.
void report_confinement(const Observed& observed, Plan& plan);

// The API server checks a changed StatefulSet, before the members are changed in any way.
void plan_stateful_set_check(const Observed& observed, const JsonObject& wanted, Plan& plan);
void plan_objects(const Observed& observed, const std::vector<JsonObject>& wanted, Plan& plan);

// Admission may change an object, as when it rounds up resources or puts a mirror before the image. What the
// API server has made of `applied` is accepted as long as this mark stays the same.
std::string admission_mark(const JsonObject& applied, const JsonObject& stored);

}  // namespace pgherd::kube_operator
