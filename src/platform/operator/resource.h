// What a PostgresCluster asks for, as values.
#pragma once

#include <chrono>
#include <string>

#include "cluster/api/import.h"
#include "platform/kubernetes/shape.h"
#include "platform/operator/document_keys.h"

namespace pgherd::kube_operator {

// What the user has written, if `kubectl apply` has brought the resource. read_resource() depends on it.
inline constexpr const char* kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";

struct ImportWish {
    std::string source;  // empty = there is no import
    SecretKey password;
    api::ImportOptions options;
    bool cutover = false;
};

struct Resource : DocumentInResource {
    kubernetes::Shape shape;       // its image is empty unless the resource names one
    SecretKey superuser_password;  // empty = it is generated
    ImportWish import;
    int allow_upgrade_to = 0;
    bool hibernated = false;
    bool deletes_data = false;
    // A hash of the keys that shape the pods. It stays the same from one version of the operator to the next.
    std::string pod_keys;
    std::string gateway_pod_keys;  // the same for the gateway's pods
    bool names_gateway = false;    // the spec has the key `gateway`
    std::chrono::seconds gateway_grace_period{};
};

// `object`: the whole resource, which has passed its schema.
Result<Resource> read_resource(const JsonObject& object);

}  // namespace pgherd::kube_operator
