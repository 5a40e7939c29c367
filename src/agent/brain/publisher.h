// What this member writes into the store about itself (`members/<name>`) and, as the leader, about the
// cluster (`status`, `history`, `failsafe`). Nothing is decided here: the records say what is.
#pragma once

#include <map>
#include <string>

#include "agent/brain/lease.h"
#include "agent/brain/position_pace.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "lib/ports/clock.h"

namespace pgherd::agent {

// What the record of this member is to say.
Member describe_member(const AgentState& state, const ha::Memory& memory);

// `published` with the timelines that it lacks. The newest one gets the time and the new leader.
std::vector<HistoryLine> merge_history(const std::vector<HistoryLine>& published,
                                       const std::vector<HistoryLine>& timelines, WallTime now,
                                       const MemberName& leader, int limit);

class Publisher {
  public:
    Publisher(MemberName self, StoreMirror& mirror, Lease& lease, Clock& clock)
        : self_(std::move(self)), mirror_(mirror), lease_(lease), clock_(clock) {}

    // Writes what has changed. Positions in the WAL alone are written once every loop_wait at most.
    void publish(AgentState& state, const std::map<std::string, Lsn>& slots);
    // Where the WAL of a leader that stops has ended, so that candidates can see whether they have all of it.
    void publish_final_position(const std::optional<ControlData>& control);
    // A leader that has stopped PostgreSQL for good needs nobody's confirmation, and nobody waits for it.
    void leave_failsafe_list();
    // The store may have lost the list.
    void forget_failsafe_list() { listed_ = false; }
    // This member has written the failsafe list since it became the leader …
    bool failsafe_listed() const { return listed_; }
    // … and the store still shows what it wrote.
    bool failsafe_list_certain() const;

  private:
    void publish_member(AgentState& state, bool positions_due);
    void publish_status(const AgentState& state, const std::map<std::string, Lsn>& slots);
    void publish_history(const AgentState& state);
    void publish_failsafe(const AgentState& state);
    void put(const std::string& key, std::string value, LeaseId lease = {});

    MemberName self_;
    StoreMirror& mirror_;
    Lease& lease_;
    Clock& clock_;
    std::string last_member_;  // the record of this member as last written, without positions
    Instant positions_written_;
    PositionPace member_pace_;
    PositionPace status_pace_;
    std::string list_;  // the failsafe list that the store has confirmed; empty: not known
    bool listed_ = false;
};

}  // namespace pgherd::agent
