#include "agent/main/status_line.h"

#include <fmt/format.h>

#include "agent/brain/own_health.h"

namespace pgherd::app {

std::string status_line(const agent::AgentState& state) {
    const Member& self = state.published;
    const bool replicates = self.running() && !self.replication_state.empty();
    std::string line = fmt::format("{}: {}, {}", state.config.name.text(), to_string(self.role),
                                   replicates ? self.replication_state : to_string(self.state));
    if (state.paused()) line += ", in maintenance mode";
    if (!state.seen.store_ok)
        line += "; the store is unreachable";
    else if (state.seen.cluster && state.seen.cluster->unlocked())
        line += "; the cluster has no leader";
    Troubles troubles = agent::own_troubles(state);
    if (const health::Ailment ailment = agent::own_ailment(state); ailment != health::Ailment::none)
        troubles["ailment"] = health::describe(ailment, state.config.name);
    return troubles.empty() ? line : fmt::format("{}; FAILED: {}", line, agent::in_one_text(troubles));
}

}  // namespace pgherd::app
