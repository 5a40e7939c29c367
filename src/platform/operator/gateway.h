// Whether a cluster has a gateway, and the objects that run it. Its Secret is in gateway_secret.h.
//
// Replacing a gateway pod disconnects its clients. So the pods' template changes only with the resource's
// keys for it, or while no pod is ready. Everything else reaches the pods through mounted files.
//
// Members of an earlier release reject a configuration with the section `gateway`. The operator adds it only
// when it knows that all members support the gateway.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// The kinds and names of its objects.
std::set<std::pair<Kind, std::string>> gateway_ids(const std::string& cluster);

struct GatewayState {
    bool wanted = false;      // by the spec, or by default
    bool runs = false;        // its objects should exist
    bool configured = false;  // the dynamic configuration should have its section
};
GatewayState gateway_state(const Observed& observed, const Resource& resource);

// `members_image`: the one in the StatefulSet's template, as it should be.
std::vector<JsonObject> wanted_gateway_objects(const Observed& observed, const Resource& resource,
                                               const std::string& members_image);
// An object in the way that belongs to something else. Unlike the members' objects, it is never taken over.
std::optional<Finding> foreign_gateway_object(const Observed& observed);

void plan_gateway_removal(const Observed& observed, Plan& plan);
// Without the right to Deployments: an obstacle if the gateway is wanted, a warning if the spec does not say.
void report_gateway_rights(const Observed& observed, const Resource& resource, Plan& plan);
// Says what a wanted gateway is waiting for.
void wait_for_gateway(const Observed& observed, const GatewayState& state, Plan& plan);

}  // namespace pgherd::kube_operator
