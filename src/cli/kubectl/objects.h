// What the plugin learns from objects of Kubernetes. It reads nothing itself.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/kubectl/words.h"
#include "lib/json/json.h"
#include "platform/kubernetes/object.h"

namespace pgherd::kubectl {

struct Cluster {
    std::string name;
    std::vector<std::string> pods;
    std::string tls_secret;    // that the pods' volume `tls` names; it need not exist
    bool has_records = false;  // a member has written to the store
};
using Clusters = std::map<std::string, Cluster>;

// From the lists of the objects that have the label. A cluster that is scaled to zero has no pods.
Clusters clusters_in(const JsonObject& pods, const JsonObject& config_maps);
// The one that the words name, or else the only one. An error lists those that exist.
Result<Cluster> choose_cluster(const Clusters& clusters, const Words& words, const std::string& name_space);

// The name of the PostgresCluster that owns a StatefulSet; empty if the operator does not manage it.
std::string managing_resource(const JsonObject& stateful_set);

}  // namespace pgherd::kubectl
