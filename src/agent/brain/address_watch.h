// Checks that members are at the addresses that they publish.
//
// A member that reaches the store and the primary looks healthy, even if nobody can reach it, or if it is a
// copy of the machine that has its address. So the leader asks each address which agent is there, and lists
// in its own record the members that do not answer as themselves.
//
// A member also asks its own address, to find another agent of its name there. Silence proves little, because
// many networks do not route a machine's public address back to it. It counts only until a leader is seen.
//
// A lock that another agent has taken in this member's name is usually a dead predecessor's, but may be the
// original's. This agent takes it over if it answers at that agent's address, or if it has found the leader's
// PostgreSQL running. Otherwise it waits for that lock to expire.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "agent/brain/state.h"
#include "cluster/ports/peers.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"

namespace pgherd::agent {

class AddressWatch {
  public:
    AddressWatch(Peers& peers, Clock& clock, Log& log, std::function<void()> changed)
        : peers_(peers), clock_(clock), log_(log), changed_(std::move(changed)) {}

    // Asks the questions that are due, and fills in what the observation says about addresses.
    void see(AgentState& state, bool lock_is_anothers);
    // To be called before `see`, once PostgreSQL has been observed.
    void see_postgres(const PostgresState& pg);

  private:
    // What the leader knows of one agent of another member.
    struct Watched {
        std::string agent_id;
        bool joined = false;  // it has started under this leader
        bool has_answered = false;
        std::string answered_at;  // the address at which it or a predecessor has last answered
        std::optional<Instant> silent_since;
        Instant due;  // of the next question; the maximum while one is under way
    };

    void watch_others(AgentState& state);
    void ask(const Member& member, Watched& watched);
    void watch_self(AgentState& state, bool lock_is_anothers);
    void ask_own_address(const AgentState& state);

    Peers& peers_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    std::map<MemberName, Watched> watched_;
    bool led_ = false;  // at the previous look

    std::optional<bool> listed_;                 // as unreachable, by the last leader that was seen
    std::optional<std::string> other_writer_;    // the last other agent that was seen in this member's record
    std::optional<std::string> at_own_address_;  // the agent of this member's name that has answered there
    bool writer_is_elsewhere_ = false;           // `other_writer_` has published another address
    // What was running when this agent started, under the lock that is still in the store.
    enum class Found { nothing, standby, primary };
    std::optional<Found> found_;
    Instant own_due_;
    Scope scope_;
};

}  // namespace pgherd::agent
