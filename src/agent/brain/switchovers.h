// Switchovers and failovers that a user asks for. The wish becomes a record in the store, which the leader or
// the candidate finds there, and the user gets an answer when the outcome is known. It is a success only when
// the new leader takes writes.
#pragma once

#include <list>
#include <optional>

#include "agent/brain/commands.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "lib/ports/clock.h"

namespace pgherd::agent {

class Switchovers {
  public:
    using Answer = Commands::Answer;

    Switchovers(const AgentState& state, StoreMirror& mirror, Clock& clock);

    void ask(FailoverRequest request, Answer answer);
    // Calls a scheduled one off.
    void cancel(Answer answer);
    // Why ask() would refuse this request now.
    std::optional<CommandAnswer> why_not(const FailoverRequest& request) const;
    // Called before every decision of the agent: answers those whose outcome is known.
    void step();

  private:
    // No standby is synchronous yet.
    struct Early {
        FailoverRequest request;
        Instant until;
        Answer answer;
    };
    struct Waiting {
        FailoverRequest request;
        MemberName old_leader;
        Instant until;
        bool written = false;
        Answer answer;
    };

    std::optional<CommandAnswer> refuse(const FailoverRequest& request) const;
    std::optional<CommandAnswer> lacks_synchronous(const FailoverRequest& request) const;
    bool synchronous_soon(const FailoverRequest& request) const;
    bool begin(Early& early);
    void write(FailoverRequest request, Answer answer);
    std::optional<CommandAnswer> outcome_of_new_leader(const Waiting& waiting) const;
    std::optional<CommandAnswer> outcome(const Waiting& waiting) const;

    const AgentState& state_;
    StoreMirror& mirror_;
    Clock& clock_;
    std::list<Early> early_;
    std::list<Waiting> waiting_;
};

}  // namespace pgherd::agent
