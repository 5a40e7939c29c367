// The objects that run a cluster on Kubernetes, as values. `render` prints them and the operator applies
// them. Juju makes a charm's pods itself, so the charm takes only its Services from here.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/cluster_document.h"
#include "platform/kubernetes/shape.h"

namespace pgherd::kubernetes {

inline constexpr const char* kSettingsFile = "cluster.yml";  // in the ConfigMap NAME-settings
inline constexpr const char* kHashesFile = "hashes.yml";     // in the Secret NAME-hashes
// With "true" on the members' ServiceAccount, the admission policies of the chart apply to the cluster.
inline constexpr const char* kConfinedLabel = "pgherd.dev/confined";

// All but the Secrets, in an order in which they can be applied. The StatefulSet is the last.
// `settings`: what settings_file() gives.
std::vector<JsonObject> cluster_objects(const Shape& shape, const std::string& settings);

// The gateway's Service, PodDisruptionBudget and Deployment, in this order. Only the operator runs them,
// because the pods need a Secret with a certificate that somebody renews. `pod`: what gateway_pod() gives.
std::vector<JsonObject> gateway_objects(const Shape& shape, const JsonObject& pod);

// The dynamic configuration of a new cluster. It has no section for the gateway, which members of an earlier
// release would reject. The operator adds that when the members are running.
JsonObject first_config(ClusterDocument document);
// What every agent reads after its own settings. `dynamic` is the first configuration of a new cluster.
std::string settings_file(const JsonObject& dynamic, int postgres);

// Begins an object of this cluster.
JsonObject cluster_object(Kind kind, std::string_view cluster, std::string_view name);

struct Rule {
    std::string_view group;
    std::string_view resource;
    std::vector<std::string_view> verbs;
    std::vector<std::string> names = {};  // empty = all
};
// A ServiceAccount, a Role and a RoleBinding, which are all called `name`.
std::vector<JsonObject> account(std::string_view cluster, std::string_view name,
                                const std::vector<Rule>& rules);

struct Port {
    std::string_view name;
    int number = 0;
    std::string_view target = {};  // the name of the pod's port; empty = the same number
};
// It leads to the pods with the labels in `members` that have this `role`, or to all of them if that is
// empty.
JsonObject service(std::string_view name, JsonObject members, std::string_view role,
                   const std::vector<Port>& ports);

}  // namespace pgherd::kubernetes
