// Keeps the replication slots of this member's PostgreSQL: those of members, and the permanent ones.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/brain/instance.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "agent/ha/slots.h"
#include "lib/base/scope.h"

namespace pgherd::agent {

class SlotKeeper {
  public:
    SlotKeeper(AgentState& state, StoreMirror& mirror, Instance& instance, Clock& clock, Log& log)
        : state_(state), mirror_(mirror), instance_(instance), clock_(clock), log_(log) {}

    // Called in each round, after its actions have begun.
    // `reached` is as in ha::SlotInput.
    void keep(const std::map<MemberName, Lsn>& reached);
    // The positions of a leader's slots, to which standbys advance theirs.
    std::map<std::string, Lsn> positions() const;
    // Called before the lock is given up. False: not yet, because the store is still to get the positions at
    // which the logical slots have ended. That takes a second at most.
    bool hand_on();
    // Permanent logical slots of which this standby has no usable copy …
    std::vector<std::string> uncopied() const;
    // … and those of them for which it is to restart now.
    std::vector<std::string> to_copy() const;
    void copy(const Upstream& from, std::string_view rule);

  private:
    std::map<std::string, Lsn> leaders_positions() const;
    bool is_due(Instant kept) const;
    ha::SlotInput note_members(const ClusterView& view, const std::map<MemberName, Lsn>& reached);
    void keep_physical_slots(const ha::SlotInput& input);
    void keep_logical_slots();
    void await_standbys();
    void plan_copies();
    ha::CopyTurn turn() const;
    bool publish_logical_slots(bool only_new);

    AgentState& state_;
    StoreMirror& mirror_;
    Instance& instance_;
    Clock& clock_;
    Log& log_;

    std::vector<SlotState> seen_slots_;
    Lsn seen_replayed_;
    Instant stirred_at_;  // when there last was a reason to look at the slots again

    std::map<std::string, Lsn> slots_;  // the physical slots that were last asked for
    Instant slots_synced_;
    bool syncing_slots_ = false;
    std::map<std::string, Instant> slots_last_seen_;  // of members
    bool has_noted_slots_ = false;

    std::map<std::string, LogicalSlot> logical_slots_;  // the same for the logical ones
    Instant logical_slots_kept_;
    bool kept_as_primary_ = false;
    std::string logical_slots_failure_;  // that was last logged

    std::vector<std::string> awaited_;    // what the server was last told …
    std::optional<WallTime> awaited_by_;  // … which was started then
    Instant await_not_before_;            // after a failure

    std::vector<std::string> uncopied_;
    Instant uncopied_since_;
    Instant copy_not_before_;
    Duration copy_pause_{};
    std::string copy_failure_;
    std::optional<Instant> handing_on_since_;
    Scope scope_;
};

}  // namespace pgherd::agent
