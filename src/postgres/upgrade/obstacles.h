// What a running server has that an upgrade would lose without a word from pg_upgrade, and what the new
// instance has to be made with.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/eventloop/async.h"
#include "postgres/sql/connection.h"

namespace pgherd::postgres::upgrade {

struct Survey {
    struct Slot {
        std::string name;
        bool logical = false;
        bool active = false;
        bool synced = false;  // by sync_replication_slots
    };
    // A parameter that makes a server or a session load libraries, and its value.
    struct Preload {
        std::string parameter;
        std::string libraries;
        bool operator==(const Preload&) const = default;
    };
    bool primary = false;
    std::vector<Slot> slots;  // but temporary ones
    std::vector<std::string> subscriptions;
    bool archive_fails = false;
    std::vector<std::string> databases;  // that take connections
    std::vector<Preload> preloads;       // of roles and databases, and archive_library
    Duration apply_delay{};              // recovery_min_apply_delay
    std::uint64_t replay_backlog = 0;    // bytes of WAL that a standby has received but not replayed
    std::string hba_file;
    bool has_lz4 = false;
    // Options of initdb.
    std::string encoding;
    std::string collate;
    std::string ctype;
    std::string wal_segment_megabytes;
    bool checksums = false;
};

Async<Survey> survey(sql::Connection& session, Instant deadline);

// One or two sentences for each, which say what to do. `member_slots` are those that the agents re-create.
std::vector<std::string> obstacles(const Survey& server, int from,
                                   const std::vector<std::string>& member_slots);

}  // namespace pgherd::postgres::upgrade
