#include "cli/kubectl/objects.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::kubectl {
namespace {

std::vector<const JsonObject*> objects_in(const JsonObject& object, std::string_view key) {
    std::vector<const JsonObject*> objects;
    for (const Json& item : list_in(object, key))
        if (item.is_object()) objects.push_back(&item.get_object());
    return objects;
}

Cluster& cluster_of(const JsonObject& object, Clusters& clusters) {
    const std::string name = kubernetes::label_of(object, kubernetes::kScopeLabel);
    return clusters.try_emplace(name, Cluster{.name = name}).first->second;
}

}  // namespace

Clusters clusters_in(const JsonObject& pods, const JsonObject& config_maps) {
    Clusters clusters;
    for (const JsonObject* pod : objects_in(pods, "items")) {
        Cluster& cluster = cluster_of(*pod, clusters);
        cluster.pods.push_back(kubernetes::name_of(*pod));
        for (const JsonObject* volume : objects_in(object_or_empty(*pod, "spec"), "volumes"))
            if (text_in(*volume, "name") == "tls")
                cluster.tls_secret = text_in(object_or_empty(*volume, "secret"), "secretName");
    }
    for (const JsonObject* config_map : objects_in(config_maps, "items"))
        cluster_of(*config_map, clusters).has_records = true;
    return clusters;
}

Result<Cluster> choose_cluster(const Clusters& clusters, const Words& words, const std::string& name_space) {
    if (const auto named = clusters.find(words.cluster); named != clusters.end()) return named->second;
    if (clusters.empty())
        return fail(
            ErrorCode::not_found,
            fmt::format("no cluster found in namespace {}; select another namespace with -n", name_space));
    std::vector<std::string> names;
    for (const auto& entry : clusters) names.push_back(entry.first);
    if (!words.cluster.empty() && !words.may_be_member)
        return fail(ErrorCode::not_found,
                    fmt::format("cluster \"{}\" not found in namespace {}; available clusters: {}",
                                words.cluster, name_space, join(names, ", ")));
    if (clusters.size() == 1) return clusters.begin()->second;
    return invalid(fmt::format("namespace {} has several clusters: {}; specify one after the command",
                               name_space, join(names, ", ")));
}

std::string managing_resource(const JsonObject& stateful_set) {
    for (const JsonObject* owner : objects_in(object_or_empty(stateful_set, "metadata"), "ownerReferences"))
        if (text_in(*owner, "kind") == "PostgresCluster") return text_in(*owner, "name");
    return "";
}

}  // namespace pgherd::kubectl
