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
    std::string database = {};  // empty for what belongs to the whole server
    bool operator==(const Difference&) const = default;
};

struct Item {
    // By their names, such as "owner". One that only one side reports is not compared.
    std::map<std::string, std::string> aspects = {};
    std::string part_of = {};    // the name of an item whose absence explains that of this one
    std::string extension = {};  // with its version; the item counts only if both sides have that
    std::string id = {};         // its catalog and its OID
    bool operator==(const Item&) const = default;
};
using Inventory = std::map<std::string, Item>;

// Without double quotes and "pg_catalog.", which depend on a version's keywords. A name that is not UTF-8 is
// read as Latin-1, which keeps all names apart.
std::string plain_name(std::string_view name);
// `*` in the pattern matches any characters.
bool matches(std::string_view pattern, std::string_view name);

// An extension is listed as "extension NAME", with its own `extension` and without being subject to it.
std::vector<Difference> compare_inventories(const Inventory& source, const Inventory& cluster);
// An obstacle for each difference, or a warning if it is accepted. Long lists are cut short.
std::vector<api::ImportFinding> judge(const std::vector<Difference>& differences,
                                      const std::vector<std::string>& accepted);

}  // namespace pgherd::importing
