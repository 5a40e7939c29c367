// The pods of a cluster: those of its members, its gateway and its Jobs. All pass Pod Security "restricted".
//
// Any change of a member's pod, also of the order of a list, makes a rolling update for everybody who renders
// the manifests again.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "platform/kubernetes/shape.h"

namespace pgherd::kubernetes {

inline constexpr const char* kContainer = "postgresql";
inline constexpr const char* kGatewayContainer = "gateway";
inline constexpr std::uint16_t kGatewayPort = 7432;
inline constexpr std::uint16_t kStandbyGatewayPort = 7433;

JsonObject member_pod(const Shape& shape);  // a template
// A template too. `grace_period`: how long the pod may take to end its sessions.
JsonObject gateway_pod(const Shape& shape, std::chrono::seconds grace_period);
JsonObject job_pod(const Shape& shape, const std::string& account, const std::string& container,
                   const std::vector<std::string>& command);

// Whether all members with this template see the same files at `path`.
bool is_on_shared_volume(const JsonObject& pod, const std::string& path);

}  // namespace pgherd::kubernetes
