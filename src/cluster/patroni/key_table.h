// The rows of the tables that define the keys of the agent's file (keys.h).
//
// A row binds a key to a field, and the type of the field decides how the value is read. Rows therefore point
// into the struct that their table was made for, and must not outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "lib/json/section.h"

namespace pgherd::agent_keys {

using List = std::vector<std::string>;
using Mapping = std::map<std::string, std::string>;

// A string that is written to files with one entry per line, such as pg_hba.conf.
struct Line {
    std::string* value;
};
struct Choice {
    std::string* value;
    std::string_view words;  // separated by ", "
};
struct Address {
    Endpoint* value;
    std::uint16_t default_port;
};
struct Size {
    std::int64_t* bytes;
};
struct ListOrString {
    List* value;
};
struct Options {
    List* arguments;
};
// A string that is stored in a mapping, under the last part of its key.
struct Entry {
    Mapping* mapping;
};
// A key that the code of its section reads. The row only documents it.
struct Custom {
    std::string_view type;
    std::string default_value = {};
};

using Field = std::variant<std::string*, bool*, int*, std::uint16_t*, Duration*, List*, Mapping*, Line,
                           Choice, Address, Size, ListOrString, Options, Entry, Custom>;

enum Trait : std::uint8_t {
    kPlain = 0,
    kVariable = 1,  // PATRONI_SECTION_KEY sets it
    kRequired = 2,  // the code of its section refuses a file without it
};

struct Key {
    std::string_view name;  // "section.key" for a key of a subsection
    Field field;
    std::string_view description;  // in Markdown, for the reference page
    unsigned traits = kPlain;
};

struct Table {
    std::vector<Key> keys;
    // Names that are accepted too, separated by spaces: subsections that have a table of their own, and keys
    // of Patroni that pgherd ignores.
    std::string_view others = {};
};

// Reads all keys but the Custom ones, in the order of the table. A key that is absent leaves its field alone.
void read_keys(const Section& section, const Table& table);
void read_line(const Section& section, std::string_view key, std::string& target);

// As the reference page names it, such as "list or string".
std::string_view type_of(const Field& field);
// The present value of the field, as one would write it. Empty if there is none.
std::string value_of(const Field& field);

}  // namespace pgherd::agent_keys
