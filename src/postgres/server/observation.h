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

// What the process that replays WAL waits for, by the names of pg_stat_activity.
struct StartupWait {
    pid_t process = 0;
    std::string type;
    std::string event;

    bool waits_for_wal() const {
        return event == "RecoveryWalStream" || event == "RecoveryRetrieveRetryInterval";
    }
    bool waits_for_readers() const {
        return type == "Lock" || type == "BufferPin" || event.starts_with("RecoveryConflict");
    }
};

// A WAL sender that streams physically.
struct StandbySender {
    pid_t process = 0;
    std::string user;
    std::string name;  // application_name
};

// Facts that only this module needs.
struct ServerFacts {
    std::string restore_command;
    std::map<std::string, std::string>
        pending;  // settings that wait for a restart, with their present values
    std::map<std::string, std::string> settings;  // present values of what is set on the command line
    std::optional<WallTime> loaded;               // when it has read its files last
    // Processes that may change the answer, apart from the one that has given it: they work in a database,
    // write WAL, or give up slots.
    std::vector<pid_t> workers;
    std::string accounts = {};  // the value of OwnAccounts::column()
    StartupWait startup = {};
    std::vector<StandbySender> standbys = {};
    bool senders_used_up = false;
    bool has_cleanup_command = false;
    bool some_opt_out = false;  // a role or a database has synchronous_commit off or local
    pid_t receiver = 0;         // the WAL receiver, 0 = none
};

// The statement gives one row with one column.
std::string_view observation_query();
// Fills the state from the document. The timeline of a standby is left out unless it streams.
Result<ServerFacts> read_observation(std::string_view document, PostgresState& state);

}  // namespace pgherd::postgres
