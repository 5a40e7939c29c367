// A schema as a list of objects that can be created and dropped one by one.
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
    sealing,     // what would react to the import's own statements, or refuse its rows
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

    bool is_index() const { return kind == "INDEX" || kind == "CONSTRAINT"; }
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
    std::map<std::string, Table> tables = {};                    // by OID
    std::map<std::string, std::string> dropped_attributes = {};  // by the OID of a composite type
    std::string owner_of_public = {};                            // empty if there is no such schema
    std::vector<std::string> excluded_extensions = {};
    // The plain_name() SCHEMA.NAME of the functions, relations and types that are left out with those.
    std::set<std::string> excluded_members = {};
    bool tablespaces = true;  // otherwise all objects go to the default one
};
Schema schema_of(const std::vector<ArchiveEntry>& dump, const SchemaFacts& facts);

// Statements may have any encoding, and this text is ASCII.
std::string schema_text(const Schema& schema);
Result<Schema> parse_schema(std::string_view text);

}  // namespace pgherd::importing
