#include "platform/operator/resource_keys.h"

namespace pgherd::kube_operator {
namespace {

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

constexpr std::string_view kMetadata = R"(
properties:
  labels: {type: object, additionalProperties: {type: string}}
  annotations: {type: object, additionalProperties: {type: string}})";
constexpr std::string_view kOverlay = R"(
properties:
  metadata:
    type: object
    properties:
      labels: {type: object, additionalProperties: {type: string}}
      annotations: {type: object, additionalProperties: {type: string}}
  spec: {type: object, x-kubernetes-preserve-unknown-fields: true})";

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
         R"(pattern: '^[^\s]+$')", Pods::members},
        {"imagePullPolicy", &shape.pull_policy, "When the image is pulled.",
         "enum: [Always, IfNotPresent, Never]", Pods::members},
        {"imagePullSecrets", &shape.pull_secrets, "Secrets for pulling the image, as in a pod.",
         "items: {type: object, required: [name], properties: {name: {type: string}}}", Pods::members},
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

std::vector<ResourceKey> size_keys(kubernetes::Shape& shape) {
    return {
        {"resources", &shape.resources,
         "Requests and limits, as in a container. shared_buffers, effective_cache_size and "
         "maintenance_work_mem are derived from the memory limit, or else from the request, unless they are "
         "set in parameters. If omitted, a pod requests 100m and 256Mi, and PostgreSQL's own defaults apply.",
         "", Pods::members},
        {"resources.requests", Nested{}, "The CPU and memory that are reserved for each member.",
         kQuantities},
        {"resources.limits", Nested{}, "The maximum CPU and memory of each member.", kQuantities},
    };
}

std::vector<ResourceKey> placement_keys(const std::string& path, kubernetes::Placement& placement,
                                        Pods pods) {
    return {
        {path, Nested{}, "Where the pods are scheduled.", "", pods},
        {path + ".acrossNodes", &placement.nodes, "Whether each pod runs on a different node."},
        {path + ".acrossZones", &placement.zones, "Whether the pods are spread evenly across zones."},
        {path + ".nodeSelector", &placement.node_selector, "Labels that a node must have, as in a pod.",
         kStrings},
        {path + ".nodeAffinity", &placement.node_affinity, "Node affinity rules, as in a pod's affinity.",
         "x-kubernetes-preserve-unknown-fields: true"},
        {path + ".tolerations", &placement.tolerations, "Tolerations, as in a pod.",
         "items: {type: object, x-kubernetes-preserve-unknown-fields: true}"},
        {path + ".priorityClassName", &placement.priority_class, "The PriorityClass of the pods."},
    };
}

std::vector<ResourceKey> pod_keys(kubernetes::Shape& shape) {
    return {
        {"podLabels", &shape.pod_labels, "Additional labels for the members' pods.", kStrings, Pods::members},
        {"podAnnotations", &shape.pod_annotations, "Additional annotations for the members' pods.", kStrings,
         Pods::members},
        {"podTemplate", &shape.pod_overlay,
         "Merged into the members' pod template, for variables, volumes, affinity, sidecars and whatever "
         "else "
         "has no key of its own. The main container is named postgresql.",
         kOverlay, Pods::members},
        {"inheritedMetadata", &shape.inherited_metadata,
         "Labels and annotations for all objects that the operator creates, including pods, volume claims "
         "and "
         "Secrets.",
         kMetadata, Pods::members},
        {"serviceAccountAnnotations", &shape.account_annotations,
         "Annotations for the members' ServiceAccount, such as a cloud identity.", kStrings, Pods::members},
        {"assignedUserIds", &shape.assigned_user_ids,
         "Lets the platform assign the pods' user and group IDs, as OpenShift requires. Otherwise both are "
         "999.",
         "", Pods::members},
    };
}

std::vector<ResourceKey> gateway_keys(kubernetes::GatewayShape& gateway) {
    return {
        {"gateway.replicas", &gateway.replicas, "The number of gateway pods.", "{minimum: 1, maximum: 100}"},
        {"gateway.image", &gateway.image,
         "The gateway's image. If omitted, the pods start with the members' image, and keep it when that "
         "changes.",
         R"(pattern: '^[^\s]+$')", Pods::gateways},
        {"gateway.resources", &gateway.resources,
         "Requests and limits, as in a container. If omitted, a pod requests 50m and 64Mi.", "",
         Pods::gateways},
        {"gateway.resources.requests", Nested{}, "The CPU and memory that are reserved for each gateway pod.",
         kQuantities},
        {"gateway.resources.limits", Nested{}, "The maximum CPU and memory of each gateway pod.",
         kQuantities},
        {"gateway.podLabels", &gateway.pod_labels, "Additional labels for the gateway's pods.", kStrings,
         Pods::gateways},
        {"gateway.podAnnotations", &gateway.pod_annotations, "Additional annotations for the gateway's pods.",
         kStrings, Pods::gateways},
        {"gateway.podTemplate", &gateway.pod_overlay,
         "Merged into the gateway's pod template. The main container is named gateway.", kOverlay,
         Pods::gateways},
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
        {"services.pooler", ServicePatch{&shape.services["pooler"]},
         "The Service that routes to PgBouncer, for transaction pooling.", kService},
        {"services.gateway", ServicePatch{&shape.services["gateway"]},
         "The Service that routes to the gateway.", kService},
        {"tls.secretName", &shape.tls_secret,
         "A Secret with tls.crt, tls.key and ca.crt, such as one from cert-manager, to use instead of the "
         "cluster's own CA.",
         "pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'", Pods::members},
        {"tls.hostNames", &shape.host_names,
         "Additional names for the certificates that the cluster's own CA issues, such as the name of a load "
         "balancer.",
         "items: {pattern: '^[-.:a-zA-Z0-9]+$'}", Pods::members},
    };
}

std::vector<ResourceKey> life_cycle_keys(Resource& resource) {
    return {
        {"superuserSecretRef", Nested{},
         "Your own Secret with the superuser's password. Changing it rotates the password. If omitted, a "
         "password is generated.",
         "required: [name]"},
        {"superuserSecretRef.name", &resource.superuser_password.secret, "The name of the Secret.",
         "pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'"},
        {"superuserSecretRef.key", &resource.superuser_password.key, "The key with the password.",
         "default: password"},
        {"allowUpgradeTo", &resource.allow_upgrade_to, "Confirms the major upgrade to this version."},
        {"hibernated", &resource.hibernated, "Stops all pods, and keeps everything else."},
        {"deletionPolicy", Switch{&resource.deletes_data, "Retain", "Delete"},
         "With Delete, the volumes, the cluster state and the generated Secrets are deleted with the "
         "resource, and so are the volumes of a removed member. Backups are always retained."},
    };
}

std::vector<ResourceKey> import_keys(ImportWish& wish) {
    return {
        {"import", Nested{},
         "Imports databases from another PostgreSQL server, and follows them until the cut-over. Removing "
         "this key before the cut-over cancels the import.",
         "required: [source]"},
        {"import.source", &wish.source,
         "A connection string or URI with host and user, but without the password.",
         "{minLength: 1, maxLength: 2000}"},
        {"import.passwordSecretRef", Nested{}, "Your Secret with the password for the source.",
         "required: [name]"},
        {"import.passwordSecretRef.name", &wish.password.secret, "The name of the Secret.",
         "pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'"},
        {"import.passwordSecretRef.key", &wish.password.key, "The key with the password.",
         "default: password"},
        {"import.databases", &wish.options.databases,
         "The databases, each as NAME or NAME=NEW_NAME. If omitted, the one in the source is imported, or "
         "else all."},
        {"import.excludeSchemas", &wish.options.exclude_schemas,
         "Schemas to leave out. In all patterns, * matches any characters."},
        {"import.excludeTables", &wish.options.exclude_tables,
         "Tables and views to leave out, each as NAME or SCHEMA.NAME."},
        {"import.excludeExtensions", &wish.options.exclude_extensions, "Extensions to leave out."},
        {"import.accept", &wish.options.accept,
         "The names of differences between the source and the cluster that do not stop the import."},
        {"import.offline", &wish.options.offline,
         "Copies one snapshot and opens it, without logical replication."},
        {"import.jobs", &wish.options.jobs,
         "The number of tables that are copied at a time. If omitted, it is 4.", "{minimum: 1, maximum: 32}"},
        {"import.maxWal", &wish.options.max_wal,
         "The import is abandoned if the source retains more WAL for it. If omitted, the limit is 8Gi."},
        {"import.maxPauseData", &wish.options.max_pause_data,
         "The limit for the unlogged tables and large objects of a database, which are copied while writes "
         "are stopped. If omitted, it is 16Mi."},
        {"import.cutover", &wish.cutover,
         "Closes the source and opens the imported databases, as soon as the import is ready."},
    };
}

}  // namespace

std::vector<ResourceKey> resource_keys(Resource& resource) {
    kubernetes::Shape& shape = resource.shape;
    std::vector<ResourceKey> all;
    for (const std::vector<ResourceKey>& part :
         {image_and_volume_keys(shape), size_keys(shape),
          placement_keys("placement", shape.placement, Pods::members), pod_keys(shape),
          gateway_keys(shape.gateway),
          placement_keys("gateway.placement", shape.gateway.placement, Pods::gateways), network_keys(shape),
          life_cycle_keys(resource), import_keys(resource.import)})
        all.insert(all.end(), part.begin(), part.end());
    return all;
}

}  // namespace pgherd::kube_operator
