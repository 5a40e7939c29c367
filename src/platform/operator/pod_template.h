// The template of the members' pods.
//
// It is made anew only when the resource's keys for it have changed, so a new version of the operator
// restarts no cluster.
#pragma once

#include "platform/operator/observed.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// Annotations with the pods' template as it was last made, and the hash of the keys that it was made from.
inline constexpr const char* kPodTemplate = "pgherd.dev/pod-template";
inline constexpr const char* kPodKeys = "pgherd.dev/pod-keys";

JsonObject pod_template(const Observed& observed, const Resource& resource);

// `kubectl rollout restart` notes its time in the template. A StatefulSet that is made anew without that
// would replace all pods.
JsonObject with_last_restart(JsonObject pod, const Observed& observed);

// Tells `shape` which Secret has the user's certificate.
void choose_certificate(const Observed& observed, kubernetes::Shape& shape);

}  // namespace pgherd::kube_operator
