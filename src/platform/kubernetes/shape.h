// What Kubernetes must know of a cluster besides its spec: image, volumes, resources, placement, Services.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"
#include "platform/kubernetes/object.h"

namespace pgherd::kubernetes {

inline constexpr const char* kUsualImage = "pgherd:dev";
inline constexpr const char* kUsualStorage = "2Gi";
inline constexpr std::string_view kBackupFiles = "/etc/pgherd/backup";  // the Secret NAME-backup in the pods
inline constexpr std::string_view kTlsFiles = "/etc/pgherd/tls";  // the Secret with the user's certificate
inline constexpr std::string_view kGatewayFiles = "/etc/pgherd/gateway";  // the Secret NAME.gateway
inline constexpr const char* kGatewayFile = "gateway.yml";                // in that Secret
// Kubernetes allows 63, and a Job's or a revision's hash comes behind it.
inline constexpr std::size_t kLongestClusterName = 40;

struct Volume {
    std::string size = kUsualStorage;
    std::optional<std::string> storage_class;  // none = the default one
};

enum class Spread : std::uint8_t { ignored, preferred, required };

struct Placement {
    Spread nodes = Spread::preferred;
    Spread zones = Spread::ignored;
    JsonObject node_selector;
    JsonObject node_affinity;
    JsonArray tolerations;
    std::string priority_class;
};

struct GatewayShape {
    int replicas = 2;
    std::string image;
    JsonObject resources;  // empty = small requests, and no limits
    Placement placement;
    JsonObject pod_labels;
    JsonObject pod_annotations;
    JsonObject pod_overlay;
};

struct Shape {
    std::string name;
    int members = 3;
    int most_members = 9;  // for which the members' Role has room; 9 is the limit of the cluster spec
    bool confined = true;  // see kConfinedLabel
    std::string image;
    std::string pull_policy = "IfNotPresent";
    JsonArray pull_secrets;
    Volume data;
    std::optional<Volume> wal;
    JsonObject resources;  // empty = small requests, and no limits
    // Parameters that depend on these resources, and therefore come and go with the pod.
    std::map<std::string, std::string> pod_parameters;
    Placement placement;
    bool assigned_user_ids = false;       // the platform chooses user and group, as OpenShift does
    std::string tls_secret;               // with the user's certificate; empty = none
    bool tls_secret_is_optional = false;  // without it, the members use the cluster's own CA
    bool has_hashes = false;              // the pods mount the Secret NAME-hashes
    std::vector<std::string> host_names;  // for the members' certificates, besides those of the Services
    JsonObject pod_labels;
    JsonObject pod_annotations;
    JsonObject pod_overlay;          // see overlay.h
    JsonObject account_annotations;  // of the members' ServiceAccount
    JsonObject inherited_metadata;   // see metadata.h
    // By "primary", "replicas", "pooler" and "gateway": a merge patch for that Service.
    std::map<std::string, JsonObject> services;
    GatewayShape gateway;
};

// Of the gateway's Deployment, Service and PodDisruptionBudget.
std::string gateway_name(std::string_view cluster);
// It has a dot, because CLUSTER-gateway is the Secret of a user "gateway".
std::string gateway_secret_name(std::string_view cluster);
// The name of the gateway's Service that users' Secrets contain.
std::string gateway_host(std::string_view cluster, std::string_view name_space);

// Refuses what no Service may be called.
Status check_cluster_name(std::string_view name);

// As `./dev image --postgres MAJOR` names it: `base`, with "-MAJOR" for another version than 15. Such an
// image has the older versions too, so a cluster goes on running until somebody upgrades it.
std::string image_for(std::string_view base, int postgres);
std::string_view without_digest(std::string_view image);

// The operator's images for clusters that name none.
struct Images {
    std::string usual = kUsualImage;
    std::map<int, std::string> by_version = {};  // for other versions, image_for() derives a name

    std::string of(int postgres) const;
};

}  // namespace pgherd::kubernetes
