// How long each phase took when this member became the primary, as it saw them itself.
#pragma once

#include <optional>

#include "agent/brain/state.h"

namespace pgherd::agent {

class TakeoverClock {
  public:
    // Called in every round. Adds a takeover to state.takeovers when it is complete:
    // `notice`  from the last sign of the old primary until its lock was free, or it was known to be gone,
    // `choose`  until this member had the lock,
    // `fence`   until the old primary could acknowledge nothing any more, and nobody else be promoted,
    // `promote` until PostgreSQL here took writes,
    // `route`   until the store said so, by which poolers and Services know where to lead clients.
    void see(AgentState& state);

  private:
    // When each phase ended.
    struct Marks {
        std::optional<Instant> silent;  // the old primary, since then
        std::optional<Instant> noticed;
        std::optional<Instant> chosen;
        std::optional<Instant> fenced;
        std::optional<Instant> promoted;
    };
    void watch_leader(const AgentState& state);
    static void add(const Marks& marks, AgentState& state);

    Marks marks_;
};

}  // namespace pgherd::agent
