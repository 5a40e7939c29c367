// A new minor version of PostgreSQL is installed: what happens next. `pgherd ctl upgrade` and the steward
// both go by this.
//
// Standbys restart first, as a newer standby can replay the WAL of an older primary, and programs that do not
// start then cost no primary. The leader hands over, and so starts with the new programs as a standby.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/model/dynamic_config.h"
#include "lib/json/json.h"

namespace pgherd::care {

struct MinorMember {
    std::string name;
    bool leads = false;
    bool well = false;  // it answers, and leads or gets WAL
    bool synchronous = false;
    bool may_succeed = false;  // a switchover could choose it
    int running = 0;           // versions as server_version_num
    int installed = 0;
    bool tried = false;  // it was restarted for the installed version

    bool pending() const { return installed != running; }
};
// `status` is its answer to GET /patroni, and empty if it gave none.
MinorMember read_minor_member(std::string name, const JsonObject& status, const DynamicConfig& config);

struct MinorFacts {
    bool paused = false;
    std::vector<MinorMember> members;

    bool pending() const;
};

struct MinorStep {
    enum class Action : std::uint8_t { none, wait, restart, switchover };
    Action action = Action::none;
    std::string member;  // that restarts or hands over
    std::string text;    // what it does, or what is waited for
};
MinorStep next_minor_step(const MinorFacts& facts);

// All steps up to the end if each succeeds. The last one waits, if that cannot be reached.
std::vector<MinorStep> plan_minor_upgrade(MinorFacts facts);

}  // namespace pgherd::care
