// The objects that run a cluster on Kubernetes, as values. `render` prints them and the operator applies
// them. Juju makes a charm's pods itself, so the charm takes only its Services from here.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "platform/kubernetes/shape.h"

namespace pgherd::kubernetes {

inline constexpr const char* kSettingsFile = "cluster.yml";  // in the ConfigMap NAME-settings
inline constexpr const char* kHashesFile = "hashes.yml";     // in the Secret NAME-hashes

// All but the Secrets, in an order in which they can be applied. The StatefulSet is the last.
// `settings`: what settings_file() gives.
std::vector<JsonObject> cluster_objects(const Shape& shape, const std::string& settings);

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
