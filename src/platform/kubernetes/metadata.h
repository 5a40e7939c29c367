// The labels and annotations that all objects of a cluster have.
//
// `inherited` is what the user wants on every object: {"labels": {…}, "annotations": {…}}. It never replaces
// a key that has another source. An annotation lists the inherited keys, so that they can be removed again.
#pragma once

#include <string_view>

#include "platform/kubernetes/shape.h"

namespace pgherd::kubernetes {

inline constexpr std::string_view kDatabaseComponent = "database";
inline constexpr std::string_view kGatewayComponent = "gateway";

// Adds the labels app.kubernetes.io/…, and the inherited metadata, to an object or a pod template.
//
// It is not for Secrets and claims. Argo CD prunes an object without an owner whose label
// app.kubernetes.io/instance has the name of an application.
void add_usual_metadata(JsonObject& object, const Shape& shape, std::string_view component);

void inherit(JsonObject& object, const JsonObject& inherited);
// The same as a merge patch for an existing object; empty if it is up to date.
JsonObject inheritance_patch(const JsonObject& object, const JsonObject& inherited);

// Refuses the labels and annotations by which pgherd finds its objects, or which it writes itself.
Status check_metadata(const JsonObject& metadata);

}  // namespace pgherd::kubernetes
