// Reads a cluster's objects and asks its members. It writes nothing.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "platform/operator/observed.h"
#include "platform/operator_loop/world.h"

namespace pgherd::kube_operator {

// An empty object if there is none.
Async<JsonObject> read_object(World& world, Kind kind, std::string name_space, std::string name);

// Reads the member's configuration first, so that its status and its steward's report are at least as new.
Async<Answers> ask_member(World& world, std::string api_url, std::string name);

// Adds these objects, the pods, the configuration and the members' answers to `observed`, which has its
// names.
Async<void> observe_members(World& world, std::set<std::pair<Kind, std::string>> ids, Observed& observed);

// Adds all that reconcile() needs to `observed`, which has its resource.
Async<void> observe_cluster(World& world, Observed& observed);

// Adds all that reconcile_backup() needs to `observed`, which has the names of the backup's cluster.
Async<void> observe_for_backup(World& world, Observed& observed);

// Where a pod's agent listens. Empty until it has published its record.
std::string api_url_of(const JsonObject& pod);

}  // namespace pgherd::kube_operator
