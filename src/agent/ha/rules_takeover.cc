// The leader is silent. It may be replaced although its lease has not ended: what the synchronous standbys do
// not receive, it cannot acknowledge.
#include <algorithm>

#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

// The last rule of the race takes the lock; every rule before it is a reason not to.
bool may_lead(const Facts& f) {
    const auto found =
        std::ranges::find_if(kRaceRules, [&](const Rule& rule) { return !f.off(rule.name) && rule.when(f); });
    return found->name == kRaceRules.back().name;
}

constexpr Rule kSilentLeader[] = {
    {"take-over-from-a-silent-leader",
     "No member is receiving heartbeats from the leader, and its PostgreSQL is not responding. This member "
     "takes the lock before the leader's lease expires.",
     "Before the lease ends", false, may_lead,
     [](const Facts& f, Decision& d) {
         say(d, "No member is receiving heartbeats from {}. This member takes the lock from it.",
             f.leader.text());
         act(d, TakeOverLock{f.view.leader->modified});
     }},
};

}  // namespace

constinit const std::span<const Rule> kSilentLeaderRules = kSilentLeader;

}  // namespace pgherd::ha
