// The SELECT by which the server tells about itself, as one JSON document.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "cluster/model/postgres_state.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

// Facts that only this module needs.
struct ServerFacts {
    std::string primary_slot_name;
    std::string restore_command;
    std::map<std::string, std::string>
        pending;  // settings that wait for a restart, with their present values
    std::map<std::string, std::string> settings;  // present values of what is set on the command line
    std::optional<WallTime> loaded;               // when it has read its files last
    // Processes that may change the answer, apart from the one that has given it: they work in a database,
    // write WAL, or give up slots.
    std::vector<pid_t> workers;
    std::string accounts = {};  // the value of OwnAccounts::column()
    pid_t receiver = 0;         // the WAL receiver, 0 = none
};

// The statement gives one row with one column.
std::string_view observation_query();
// Fills the state from the document. The timeline of a standby is left out unless it streams.
Result<ServerFacts> read_observation(std::string_view document, PostgresState& state);

}  // namespace pgherd::postgres
