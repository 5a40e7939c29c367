// One pass over a resource: observe, decide, carry out, and write the status.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "lib/ports/log.h"
#include "platform/operator/plan.h"
#include "platform/operator_loop/world.h"

namespace pgherd::kube_operator {

struct Subject {
    std::string name_space;
    std::string name;
    kubernetes::Images images = {};
    std::set<std::string> restarts = {};            // as in Observed
    std::map<ObjectId, std::string> admitted = {};  // as in Observed
    WallTime renewal = WallTime::max();             // of the gateway's certificate, which needs a pass
};

enum class Outcome : std::uint8_t {
    gone,      // The resource is deleted, or the backup has ended.
    settled,   // The cluster is as its spec says.
    waiting,   // No member runs yet. Watches report most of what Kubernetes does next.
    watching,  // Members are still at work, and must be asked again soon.
};

// An error means that the pass could not observe, or could not write the status.
Async<Outcome> pass_over_cluster(World& world, Subject& subject, Log& log);
Async<Outcome> pass_over_backup(World& world, Subject& subject, Log& log);

// For the Job of plain manifests. Gives what it waits for; none = it is done. An error is final.
Async<std::optional<Finding>> pass_over_rendered(World& world, Subject& subject, Log& log);

}  // namespace pgherd::kube_operator
