// Turns an instance that runs without pgherd into the data directory of a first member.
//
// A clone gets only what lies in the data directory. So settings that lie elsewhere, as on Debian, are
// written into it, and the access rules become part of the cluster's first configuration. The former files
// stay as they are. All that could stand in the way is found while the server still runs, and an adoption
// that was interrupted can be repeated. The agent is not started here.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "platform/adopt/carried.h"
#include "platform/adopt/instance.h"

namespace pgherd::adopt {

// The remedies differ: `init` writes the agent's file itself, and starts the agent.
enum class Caller { ctl, init };

struct Plan {
    Caller caller = Caller::ctl;
    PlainInstance instance;
    std::vector<std::string> obstacles;  // each with its remedy
    bool moves = false;                  // the member's data directory is another one
    bool carries_rules = true;           // false: the agent's file has rules of its own
    AddedRules added;
    JsonObject first_config;
};

// Only reads. `instance` is as for find_instance().
Result<Plan> make_plan(const AgentConfig& member, const std::string& instance,
                       const std::vector<std::string>& networks, Caller caller = Caller::ctl);
// What will happen, for people.
std::string describe(const Plan& plan, const AgentConfig& member);
Status carry_out(const Plan& plan, const AgentConfig& member);

}  // namespace pgherd::adopt
