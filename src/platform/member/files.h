// All files that make members run under a supervisor: each agent's configuration, and the layer with their
// services.
//
// `up`, the container and `render --for systemd` differ only in the specs that they pass, and in how they
// write the result. Passwords and certificates are not among the files: the specs name them.
#pragma once

#include <string>
#include <vector>

#include "platform/member/spec.h"

namespace pgherd {

struct InstalledMember {
    MemberSpec spec;
    std::string agent_file;  // where its configuration is written
    std::string
        agent_dir;  // holds `agent_file` and further files, and is read whole; empty = only that file is read
    std::string working_dir;  // of its services
};

// What one supervisor runs. Several members need a `service_prefix` each.
struct Installation {
    std::string program;     // the path of pgherd
    std::string layers_dir;  // where the supervisor reads its layers
    std::vector<InstalledMember> members;
};

struct MemberFile {
    std::string path;
    std::string text;
    bool secret = false;  // only its owner may read it
};

// The agents' files in the order of the members, and then the layer. A member has the services `postgresql`
// and `steward`, and `rollout` if the store is Kubernetes. With a `service_prefix`, the agent's service has
// the member's name, and the others get the prefix.
std::vector<MemberFile> member_files(const ClusterSpec& cluster, const Installation& installation);

}  // namespace pgherd
