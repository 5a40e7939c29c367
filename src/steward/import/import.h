// What the phases of a running import share.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/ports/log.h"
#include "steward/core/agent_api.h"
#include "steward/import/ports.h"

namespace pgherd::importing {

// All of it outlives the duty.
struct Surroundings {
    asio::io_context& context;
    Clock& clock;
    Log& log;
    steward::AgentApi& agent;
    const std::string& cluster;  // its name
};

struct Import {
    Import(const Surroundings& surroundings, Workplace& workplace, Ledger& own_ledger)
        : around(surroundings),
          ledger(own_ledger),
          progress(surroundings.clock),
          servers(workplace.servers(ledger, progress)) {}

    const Record& record() const { return ledger.record(); }
    Instant now() const { return around.clock.now(); }
    asio::awaitable<void> pause(Duration duration) const { return pause_for(around.clock, duration); }

    Surroundings around;
    Ledger& ledger;
    Progress progress;
    std::unique_ptr<Servers> servers;
    Notifier news;  // of an order, or of a stream that has failed

    // What people are told.
    std::string trouble;             // why the last attempt failed
    bool trouble_is_outage = false;  // so it is over once both sides answer
    bool ready = false;
    std::string judged_order;   // the ID that the import had when its last complete round began
    bool cutting_over = false;  // this attempt to follow the source has got that far
    std::vector<api::ImportFinding> obstacles;  // to the cut-over
    std::map<std::string, Lsn> applied;         // by staging database

    // What the guard has seen.
    std::optional<std::int64_t> lag;
    std::optional<std::int64_t> held_wal;
    std::string blocker;  // only one that has lasted
    std::string guard_trouble;
};

}  // namespace pgherd::importing
