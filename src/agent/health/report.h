// What a member says of itself in GET /patroni, as far as the judgement of a cluster needs it.
//
// A record in the store outlives its member by up to a lease, and does not show an agent that hangs. So
// whoever can, asks the members too. The answers of Patroni and of earlier releases are understood as well.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "agent/health/ailment.h"
#include "lib/base/result.h"
#include "lib/json/json.h"

namespace pgherd::health {

struct Report {
    MemberName name;  // empty: it does not say
    MemberState state = MemberState::stopped;
    Role role = Role::uninitialized;
    std::string replication_state;
    Ailment ailment = Ailment::none;
    Lsn received;                // by a standby; 0: it does not say
    std::size_t receivers = 0;   // that stream from it …
    std::size_t confirming = 0;  // … and those of them that are synchronous
    bool lacks_store = false;
    bool knows_no_leader = false;
    bool misses_leader = false;  // it gets no heartbeats from the leader's agent
};

// An error: the member was asked in vain.
using Reports = std::map<MemberName, Result<Report>>;

Result<Report> read_report(const JsonObject& body);

}  // namespace pgherd::health
