// Restarts that changed parameters need: which member is next.
//
// Standbys come first, so that a value with which PostgreSQL does not start costs no primary. Where a limit
// such as max_connections is lowered, a standby restarts twice: PostgreSQL lets it have less than the primary
// only when the primary has restarted with the lower limit.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pgherd::care {

struct RestartFacts {
    struct Member {
        std::string name;
        bool leads = false;
        bool well = true;      // leads or streams
        bool pending = false;  // it needs a restart …
        bool tried = false;    // … and still does after one
    };
    bool wished = false;
    bool paused = false;
    std::vector<Member> members;
};

struct RestartStep {
    std::string_view rule;
    std::string member;  // that restarts now; empty = nobody
};
RestartStep next_restart(const RestartFacts& facts);

}  // namespace pgherd::care
