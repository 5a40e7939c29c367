// The next step of a rolling change: restarts for parameters or a minor version, new pods, or a member less.
// The steward, `ctl`, the operator and the rollout of pods all plan with this function.
//
// Standbys come first, so that a change with which PostgreSQL does not start costs no primary, and a newer
// standby replays the WAL of an older primary. The leader then hands over once. Each step follows from the
// present state, so a change that was interrupted simply continues.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/api/request.h"
#include "cluster/rolling/facts.h"

namespace pgherd::rolling {

struct Step {
    enum class Action : std::uint8_t {
        none,   // no member needs anything; there is a text only if a limit stays pending
        wait,   // for something that passes, or that the status of the cluster reports
        stuck,  // a restart has not had its effect, and is not repeated
        restart,
        replace,
        remove,
        switchover,
    };
    Action action = Action::none;
    std::string text;       // what is done, or why nothing is
    std::string member;     // to restart, replace or remove, or that hands over
    std::string successor;  // of a switchover
    std::string attempt;    // of a restart; goes into Facts::attempts once it has succeeded

    bool acts() const { return action >= Action::restart; }
};
Step next_step(const Facts& facts);

// The best standby to switch over to, whether it is ready or not. Null if none may be promoted.
const Member* successor_of_leader(const Facts& facts);

// What is sent to `step.member` for a restart or a switchover.
api::Request request_for(const Step& step);

// All steps up to the end if each succeeds. The last one does not act if the end cannot be reached.
std::vector<Step> whole_plan(Facts facts);

}  // namespace pgherd::rolling
