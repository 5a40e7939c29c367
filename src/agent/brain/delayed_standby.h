// Derives this member's tags from its recovery_min_apply_delay.
//
// A standby that is delayed by more than the rest of its cluster exists to hold old data. It gets the tags
// nofailover, nosync and noloadbalance unless its file sets them, and loses clonefrom. Patroni and earlier
// releases understand those, too. A delay that all members have implies nothing, or none could ever lead.
#pragma once

#include <optional>
#include <string>

#include "agent/brain/state.h"

namespace pgherd::agent {

class DelayedStandby {
  public:
    // The tags in the member's file.
    void configure(Tags own) { own_ = std::move(own); }
    // Sets `config.tags` and `waits_out_delay`.
    void see(AgentState& state);

  private:
    std::string setting(const AgentState& state);
    Duration common_delay(const AgentState& state, Duration own);
    bool replays_local_wal(const ha::Observation& seen);

    Tags own_;
    std::string reported_;      // by PostgreSQL, when it last answered
    Duration leaders_delay_{};  // of the last leader whose record was seen
    Lsn replayed_;
    Instant progress_at_;  // when the standby last streamed or replayed
};

}  // namespace pgherd::agent
