// A standby that needs WAL which the primary has removed. It would wait for ever.
//
// PostgreSQL itself says what it lacks: it asks for a file in vain, again and again. If the primary has that
// file, the standby only has to reach it. Otherwise the file comes from the repository, and if it is not
// there either, the standby is copied anew.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/time.h"

namespace pgherd::care {

struct StandbyFacts {
    bool follows = false;         // it streams, or there is no primary that it could follow
    bool has_repository = false;  // the cluster archives its WAL
    std::string missed;           // the WAL file that it asks for in vain; empty = none
    Duration missed_for{};
    std::string oldest;  // the oldest WAL file that the primary has; empty = unknown
};

enum class StandbyOrder {
    leave,  // it needs no help: nothing is fetched any more
    wait,
    fetch,  // it may fetch WAL from the repository
    copy,   // it is copied anew
};

struct StandbyStep {
    std::string_view rule;
    StandbyOrder order;
};
StandbyStep next_step(const StandbyFacts& facts);

}  // namespace pgherd::care
