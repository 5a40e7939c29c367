// Whether another agent already runs under this member's name, as it does after a configuration file or a
// machine was copied. An agent takes the records of its name for its own, the lock too, so two of them could
// both lead.
//
// It is asked once, at the start, and only if the member's record has another address than this agent.
#pragma once

#include <functional>
#include <optional>

#include "cluster/model/agent_config.h"
#include "cluster/model/cluster.h"
#include "cluster/ports/peers.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"

namespace pgherd::agent {

class Namesake {
  public:
    Namesake(Peers& peers, Clock& clock, std::function<void()> changed)
        : peers_(peers), clock_(clock), changed_(std::move(changed)) {}

    // False: it is not known yet. An error: there is such an agent.
    Result<bool> is_alone(const ClusterView& view, const AgentConfig& config);

  private:
    Peers& peers_;
    Clock& clock_;
    std::function<void()> changed_;
    std::optional<Result<bool>> alone_;
    Scope scope_;
};

}  // namespace pgherd::agent
