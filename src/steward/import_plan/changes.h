// Turns the messages of pgoutput, protocol version 1, into statements for a copy. PostgreSQL's manual has
// their layout under "Logical Replication Message Formats".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/lsn.h"

namespace pgherd::importing {

// Which of the source's transactions a copy of a table has already.
class Snapshot {
  public:
    // `text` is from txid_current_snapshot(), and `end` is where the WAL ended some time after that.
    static Result<Snapshot> parse(std::string_view text, Lsn end);
    bool sees(std::uint32_t xid, Lsn commit) const;

  private:
    Lsn end_;
    std::uint32_t next_ = 0;
    std::set<std::uint32_t> running_;
};

struct TargetColumn {
    std::string type;  // without a modifier, and for a domain its base type, so that a cast to it is free
    std::string equality = {};  // the operator of a B-tree index that has the column
    bool always_identity = false;
};
struct TargetTable {
    std::string name;  // quoted
    std::map<std::string, TargetColumn> columns = {};
    bool referenced = false;  // by a foreign key, so that it cannot be truncated alone
};

struct RowStatement {
    std::uint32_t table = 0;
    std::string sql;
    std::vector<std::optional<std::string>> values = {};
    bool needs_row = false;  // the copy is wrong if it finds none
};

class ChangeReader {
  public:
    struct Event {
        enum Kind : std::uint8_t { other, begin, commit, relation } kind = other;
        std::uint32_t id = 0;  // of the transaction that begins, or of the table to describe()
        Lsn position = {};     // of the commit record at `begin`, and of its end at `commit`
    };

    // Changes to tables that are not among these, by their OID on the source, are skipped.
    explicit ChangeReader(std::map<std::uint32_t, Snapshot> tables) : snapshots_(std::move(tables)) {}

    Result<Event> read(std::string_view message, std::vector<RowStatement>& statements);
    // Must follow an event `relation`.
    void describe(std::uint32_t table, TargetTable target) { relations_[table].target = std::move(target); }

    struct Column {
        std::string name;
        bool key = false;
    };
    struct Relation {
        std::vector<Column> columns;
        bool keyless = false;  // all its columns are sent as the key
        TargetTable target;
    };

  private:
    const Relation* wanted(std::uint32_t table) const;

    std::map<std::uint32_t, Snapshot> snapshots_;
    std::map<std::uint32_t, Relation> relations_;
    Event transaction_;
};

}  // namespace pgherd::importing
