// Compares the catalogs of both sides. Each side lists its objects by name, with some text for each of their
// aspects, and whatever differs stops the import until an administrator accepts it by that name.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/import.h"

namespace pgherd::importing {

struct Difference {
    std::string name;  // "table public.orders"
    std::string detail;
    std::string database = {};  // empty for a role, or anything else that belongs to the whole server
    bool operator==(const Difference&) const = default;
};

struct Item {
    // The properties to compare, by name, such as "owner". One that only one side reports is ignored.
    std::map<std::string, std::string> aspects = {};
    // The name of the enclosing item. If the other side lacks that one, this one is not reported as well.
    std::string part_of = {};
    // The name and version of its extension. It is compared only if both sides have that version.
    std::string extension = {};
    std::string id = {};  // the OIDs of its catalog and of its row
    bool operator==(const Item&) const = default;
};
using Inventory = std::map<std::string, Item>;

// Removes double quotes and "pg_catalog.", since versions differ in where they print them. A name that is not
// valid UTF-8 is converted from Latin-1, which keeps distinct names distinct.
std::string plain_name(std::string_view name);
// `*` in the pattern matches any characters.
bool matches(std::string_view pattern, std::string_view name);

// An item "extension NAME" announces the version in its `extension`, and is compared whatever that is.
std::vector<Difference> compare_inventories(const Inventory& source, const Inventory& cluster);
bool is_accepted(const Difference& difference, const std::vector<std::string>& accepted);
// Returns an obstacle for each difference, followed by a warning for each accepted one. Long lists are cut
// short.
std::vector<api::ImportFinding> judge(const std::vector<Difference>& differences,
                                      const std::vector<std::string>& accepted);

}  // namespace pgherd::importing
