// Keeps the replication slots of this member's PostgreSQL: those of members, and the permanent ones.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/brain/instance.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "lib/base/scope.h"

namespace pgherd::agent {

class SlotKeeper {
  public:
    SlotKeeper(AgentState& state, StoreMirror& mirror, Instance& instance, Clock& clock, Log& log)
        : state_(state), mirror_(mirror), instance_(instance), clock_(clock), log_(log) {}

    // Called in each round in which PostgreSQL runs and no operation does.
    void keep();
    // The positions of a leader's slots, to which standbys advance theirs.
    std::map<std::string, Lsn> positions() const;
    // Permanent logical slots of which this standby has no usable copy …
    std::vector<std::string> uncopied() const;
    // … and those of them for which it is to restart now.
    std::vector<std::string> to_copy() const;
    void copy(const Upstream& from, std::string_view rule);

  private:
    void keep_logical_slots();

    AgentState& state_;
    StoreMirror& mirror_;
    Instance& instance_;
    Clock& clock_;
    Log& log_;
    std::map<std::string, Lsn> slots_;  // the replication slots that were last asked for
    Instant slots_synced_;
    bool syncing_slots_ = false;
    std::map<std::string, Instant> slots_last_seen_;  // of members
    Instant copy_slots_not_before_;
    std::string logical_slots_failure_;  // that was last logged
    Scope scope_;
};

}  // namespace pgherd::agent
