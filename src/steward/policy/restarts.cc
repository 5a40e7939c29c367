#include "steward/policy/restarts.h"

#include <algorithm>

namespace pgherd::care {

RestartStep next_restart(const RestartFacts& facts) {
    using Member = RestartFacts::Member;
    const auto& members = facts.members;
    if (!facts.wished || std::ranges::none_of(members, &Member::pending)) return {};
    if (facts.paused) return {"changed parameters wait for a restart, as the cluster is paused", {}};
    if (!std::ranges::all_of(members, &Member::well))
        return {"changed parameters wait for a restart until all members are well", {}};
    for (const bool leads : {false, true})
        for (const Member& member : members)
            if (member.leads == leads && member.pending && !member.tried)
                return {"changed parameters need a restart", member.name};
    return {"changed parameters need another restart, which only people can make", {}};
}

}  // namespace pgherd::care
