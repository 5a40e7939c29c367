// A schema as a list of objects that can be created and dropped one by one. Logical replication carries no
// DDL, so a copy follows the source by dropping what is no longer in the source's list, with all that depends
// on it, and creating what is new.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "steward/import_plan/archive.h"

namespace pgherd::importing {

enum class Stage : std::uint8_t {
    before_rows,
    index,       // of one table, right after its rows
    after_rows,  // once all tables have reached the same moment
    sealing,     // what would react to the import's own statements, so it waits for the pause
};

struct SchemaObject {
    std::string key;   // changes with its definition, but not with its owner
    std::string kind;  // "TABLE"
    std::string name;  // "public.orders"
    std::string id;    // its catalog and its OID on the source
    Stage stage = Stage::before_rows;
    std::string table = {};  // the OID of a table or a materialized view, or of the table of an index
    std::string create = {};
    std::string set_owner = {};
    std::string undo = {};
    std::vector<std::string> needs = {};  // keys
    bool operator==(const SchemaObject&) const = default;

    std::string title() const;  // "table public.orders"
};
using Schema = std::vector<SchemaObject>;  // within a stage, in the order of their creation

// What a dump does not show.
struct SchemaFacts {
    struct Table {
        std::string incarnation;
        bool followed = true;              // otherwise it is copied during the pause
        std::string former_identity = {};  // "default" or "nothing", if the import has changed it
    };
    struct Addition {
        std::string kind;
        std::string name;
        Stage stage = Stage::sealing;
        std::string create;
        std::string undo;
        std::string of = {};  // the `id` of an object that it changes
    };
    std::vector<Addition> additions = {};
    std::map<std::string, Table> tables = {};  // by OID
    std::vector<std::string> excluded_extensions = {};
    bool tablespaces = true;  // otherwise all objects go to the default one
};
Schema schema_of(const std::vector<ArchiveEntry>& entries, const SchemaFacts& facts);

// The titles of the objects that are new, gone or different.
std::vector<std::string> changes_between(const Schema& former, const Schema& next);
// The objects of `former` that must go before `next` can be created, with the last one first. The sealing
// ones and the tables with the OIDs in `stale` are among them.
std::vector<const SchemaObject*> objects_to_undo(const Schema& former, const Schema& next,
                                                 const std::set<std::string>& stale);

// Statements may have any encoding, and this text is ASCII.
std::string schema_text(const Schema& schema);
Result<Schema> parse_schema(std::string_view text);

}  // namespace pgherd::importing
