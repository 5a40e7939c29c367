// The pods of a cluster: those of its members, and those of its Jobs. All pass Pod Security "restricted".
//
// Any change of a member's pod, also of the order of a list, makes a rolling update for everybody who renders
// the manifests again.
#pragma once

#include <string>
#include <vector>

#include "platform/kubernetes/shape.h"

namespace pgherd::kubernetes {

inline constexpr const char* kContainer = "postgresql";

JsonObject member_pod(const Shape& shape);  // a template
JsonObject job_pod(const Shape& shape, const std::string& account, const std::string& container,
                   const std::vector<std::string>& command);

}  // namespace pgherd::kubernetes
