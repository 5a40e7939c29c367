#include "platform/operator/resource_keys.h"

namespace pgherd::kube_operator {
namespace {

constexpr bool kReplacesPods = true;

constexpr std::string_view kStrings = "additionalProperties: {type: string}";
constexpr std::string_view kSize = R"({maxLength: 20, pattern: '^[1-9][0-9]*(\.[0-9]+)?[MGTP]i?$'})";
constexpr std::string_view kQuantities = R"(
additionalProperties:
  x-kubernetes-int-or-string: true
  pattern: '^([0-9]+(\.[0-9]*)?|\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$')";
constexpr std::string_view kService = R"(
properties:
  type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer]}
  annotations: {type: object, additionalProperties: {type: string}}
  labels: {type: object, additionalProperties: {type: string}}
  loadBalancerClass: {type: string}
  loadBalancerSourceRanges: {type: array, items: {type: string}}
  externalTrafficPolicy: {type: string, enum: [Cluster, Local]})";

constexpr std::string_view kAboutSize =
    "The size of each member's volume, such as 50Gi. Volumes are expanded online if the StorageClass allows "
    "it.";
constexpr std::string_view kAboutClass =
    "The StorageClass of new volumes. If omitted, the default StorageClass is used.";

std::vector<ResourceKey> image_and_volume_keys(kubernetes::Shape& shape) {
    kubernetes::Volume& wal = shape.wal.emplace(kubernetes::Volume{.size = ""});
    return {
        {"image", &shape.image,
         "The members' image. If omitted, a new cluster and a major upgrade use the operator's image for "
         "that version, and the cluster then keeps it.",
         R"(pattern: '^[^\s]+$')", kReplacesPods},
        {"imagePullPolicy", &shape.pull_policy, "When the image is pulled.",
         "enum: [Always, IfNotPresent, Never]", kReplacesPods},
        {"imagePullSecrets", &shape.pull_secrets, "Secrets for pulling the image, as in a pod.",
         "items: {type: object, required: [name], properties: {name: {type: string}}}", kReplacesPods},
        {"storage", Nested{}, "The volume for the data directory.",
         "{default: {}, properties: {size: {default: 2Gi}}}"},
        {"storage.size", &shape.data.size, kAboutSize, kSize},
        {"storage.storageClassName", &shape.data.storage_class, kAboutClass},
        {"walStorage", Nested{}, "A separate volume for WAL. It can be added later, but not removed.",
         "required: [size]"},
        {"walStorage.size", &wal.size, kAboutSize, kSize},
        {"walStorage.storageClassName", &wal.storage_class, kAboutClass},
    };
}

std::vector<ResourceKey> pod_keys(kubernetes::Shape& shape) {
    kubernetes::Placement& placement = shape.placement;
    return {
        {"resources", &shape.resources,
         "Requests and limits, as in a container. shared_buffers, effective_cache_size and "
         "maintenance_work_mem are derived from the memory limit, or else from the request, unless they are "
         "set in parameters. If omitted, a pod requests 100m and 256Mi, and PostgreSQL's own defaults apply.",
         "", kReplacesPods},
        {"resources.requests", Nested{}, "The CPU and memory that are reserved for each member.",
         kQuantities},
        {"resources.limits", Nested{}, "The maximum CPU and memory of each member.", kQuantities},
        {"placement", Nested{}, "Where the pods are scheduled.", "", kReplacesPods},
        {"placement.acrossNodes", &placement.nodes, "Whether each member runs on a different node."},
        {"placement.acrossZones", &placement.zones, "Whether members are spread evenly across zones."},
        {"placement.nodeSelector", &placement.node_selector, "Labels that a node must have, as in a pod.",
         kStrings},
        {"placement.nodeAffinity", &placement.node_affinity, "Node affinity rules, as in a pod's affinity.",
         "x-kubernetes-preserve-unknown-fields: true"},
        {"placement.tolerations", &placement.tolerations, "Tolerations, as in a pod.",
         "items: {type: object, x-kubernetes-preserve-unknown-fields: true}"},
        {"placement.priorityClassName", &placement.priority_class, "The PriorityClass of the pods."},
        {"podLabels", &shape.pod_labels, "Additional labels for the pods.", kStrings, kReplacesPods},
        {"podAnnotations", &shape.pod_annotations, "Additional annotations for the pods.", kStrings,
         kReplacesPods},
        {"assignedUserIds", &shape.assigned_user_ids,
         "Lets the platform assign the pods' user and group IDs, as OpenShift requires. Otherwise both are "
         "999.",
         "", kReplacesPods},
    };
}

std::vector<ResourceKey> network_keys(kubernetes::Shape& shape) {
    return {
        {"services", Nested{},
         "Settings for the Services. Each accepts type (ClusterIP by default), annotations, labels, "
         "loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy."},
        {"services.primary", ServicePatch{&shape.services["primary"]},
         "The Service that routes to the primary.", kService},
        {"services.replicas", ServicePatch{&shape.services["replicas"]},
         "The Service that routes to the standbys.", kService},
        {"services.pooler", ServicePatch{&shape.services["pooler"]}, "The Service that routes to PgBouncer.",
         kService},
        {"tls.secretName", &shape.tls_secret,
         "A Secret with tls.crt, tls.key and ca.crt, such as one from cert-manager, to use instead of the "
         "cluster's own CA.",
         "pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'", kReplacesPods},
        {"tls.hostNames", &shape.host_names,
         "Additional names for the certificates that the cluster's own CA issues, such as the name of a load "
         "balancer.",
         "items: {pattern: '^[-.:a-zA-Z0-9]+$'}", kReplacesPods},
    };
}

std::vector<ResourceKey> life_cycle_keys(Resource& resource) {
    return {
        {"allowUpgradeTo", &resource.allow_upgrade_to, "Confirms the major upgrade to this version."},
        {"hibernated", &resource.hibernated, "Stops all pods, and keeps everything else."},
        {"deletionPolicy", Switch{&resource.deletes_data, "Retain", "Delete"},
         "With Delete, the volumes, the cluster state and the generated Secrets are deleted with the "
         "resource, and so are the volumes of a removed member. Backups are always retained."},
    };
}

}  // namespace

std::vector<ResourceKey> resource_keys(Resource& resource) {
    std::vector<ResourceKey> all;
    for (const std::vector<ResourceKey>& part :
         {image_and_volume_keys(resource.shape), pod_keys(resource.shape), network_keys(resource.shape),
          life_cycle_keys(resource)})
        all.insert(all.end(), part.begin(), part.end());
    return all;
}

}  // namespace pgherd::kube_operator
