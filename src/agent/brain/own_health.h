// What is wrong with this member, and with its cluster as far as the records tell. The member's record, the
// health checks, the metrics and the events all show what these functions say.
#pragma once

#include <string>
#include <vector>

#include "agent/brain/state.h"
#include "agent/health/judgement.h"

namespace pgherd::agent {

// `member`: what this member publishes, or is about to. Its state tells of a server that does not run.
health::Ailment own_ailment(const AgentState& state, const Member& member);
inline health::Ailment own_ailment(const AgentState& state) {
    return own_ailment(state, state.published);
}

// All that needs a person here: what the server's adapter and the brain have noted, and under the topic
// "agent" what a rule waits for.
Troubles own_troubles(const AgentState& state);
std::string in_one_text(const Troubles& troubles);

// Without the store the records may be old, so that is the only problem then.
std::vector<health::Problem> cluster_problems(const AgentState& state);

}  // namespace pgherd::agent
