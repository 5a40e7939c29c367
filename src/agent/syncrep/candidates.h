// Which standbys can be synchronous now, best first.
#pragma once

#include <vector>

#include "agent/syncrep/syncrep.h"

namespace pgherd::syncrep {

struct Candidate {
    MemberName name;
    bool may_lead = true;  // otherwise a failover has to fetch its WAL first
    bool sound = true;     // a switchover needs a synchronous standby, and should find a sound one
    int priority = 1;
    int standing = 0;  // 2: counts already, 1: potential, 0: asynchronous
    Lsn flushed;
};

std::vector<Candidate> candidates(const Input& input);

}  // namespace pgherd::syncrep
