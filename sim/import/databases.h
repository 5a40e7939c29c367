// A database of the source, and its copy.
//
// The rows of a table are the sum of a random number for each commit, so one that is lost or applied twice
// shows.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "steward/import/ports.h"

namespace pgherd::sim::imports {

// `warped`: its rows differ in every copy. `alien`: its definition does.
enum class Flaw : std::uint8_t { none, uncopyable, unappliable, warped, alien };

using Schema = std::map<std::string, int>;  // the incarnations of the tables

struct Table {
    int incarnation = 0;  // DDL gives it a new one
    Flaw flaw = Flaw::none;
    std::uint64_t rows = 0;
};

struct SourceDatabase {
    struct Change {
        Lsn end;
        std::string table;
        int incarnation;
        std::uint64_t rows;
    };
    struct Slot {
        Lsn confirmed;
        std::deque<Change> changes = {};  // to the tables that were published at their time
    };
    std::map<std::string, Table> tables;  // no name is used twice
    int sequence = 0;                     // stands for all that a slot does not carry
    bool open = true;
    std::map<std::string, Slot> slots;                          // by staging name
    std::map<std::string, std::set<std::string>> publications;  // the same
};

struct CopiedTable : Table {
    std::optional<Lsn> snapshot = {};  // once it has its rows
    bool stale = false, proven = false, differing = false, doubtful = false;
    bool damaged = false;  // by the history; no port tells this
};

struct Copy {
    std::map<std::string, CopiedTable> tables = {};
    Lsn applied;
    int sequence = 0;
    bool finished = false, sealed = false, open = false;

    importing::Backlog backlog(const Schema& schema) const;
    void update_schema(const Schema& schema);
    // Applies the changes up to `end`. False if it has stopped at one that made a table stale.
    bool apply(const SourceDatabase::Slot& slot, Lsn end);
};

}  // namespace pgherd::sim::imports
