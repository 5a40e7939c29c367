// The supervisor's layer that runs members: several on one machine, or one in a container.
#pragma once

#include <string>
#include <vector>

#include "lib/base/strong.h"
#include "supervisor/plan/layer.h"

namespace pgherd {

struct AgentService {
    std::string service;
    MemberName member;
    std::string config;       // path of agent.yml
    std::string working_dir;  // empty = the supervisor's
};

// One enabled service for each. `program`: how pgherd is called there. An agent that
// ends is started again; one that is told to end gets the time that PostgreSQL needs for its last checkpoint.
supervise::Layer agents_layer(const std::string& program, const std::vector<AgentService>& agents);

// Looks after what the agent does not, as a service beside it.
supervise::Service steward_service(const std::string& program, const AgentService& agent);

// Replaces the pods of a changed StatefulSet. `config`: the agent's.
supervise::Service rollout_service(const std::string& program, const std::string& config);

}  // namespace pgherd
