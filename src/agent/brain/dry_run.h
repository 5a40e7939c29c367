// The dry run of a switchover. The leader announces a preparation that no stop follows, and answers with what
// the gateways have found in their sessions. No rule takes part in it, and any real stop ends it.
#pragma once

#include <functional>

#include "agent/brain/commands.h"
#include "agent/brain/state.h"
#include "lib/ports/clock.h"

namespace pgherd::agent {

class DryRun {
  public:
    // `changed` is called when the agent should decide and publish again.
    DryRun(AgentState& state, Clock& clock, std::function<void()> changed)
        : state_(state), clock_(clock), changed_(std::move(changed)) {}

    // Without a candidate, it takes a standby that a switchover could choose.
    void begin(const MemberName& candidate, Commands::Answer answer);
    // Called before every decision of the agent.
    void step();

  private:
    bool stop_is_planned() const;

    AgentState& state_;
    Clock& clock_;
    std::function<void()> changed_;
    Commands::Answer answer_;
    Timer timer_;
};

}  // namespace pgherd::agent
