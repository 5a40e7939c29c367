// The keys that an agent's file may have: those that pgherd reads, and those of Patroni that it does without.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace pgherd {

struct KnownSection {
    // Empty for the top of the file. A last part "*" stands for any name.
    std::string_view path;
    std::string_view keys;  // separated by blanks
    bool takes_own_keys = false;

    std::vector<std::string_view> names() const;
    bool has(std::string_view key) const;
};

std::span<const KnownSection> known_sections();
// Null if nothing is known of the keys at this path, as for parameters and labels.
const KnownSection* known_section(std::string_view path);
// Whether libpq has a connection option of this name, in PostgreSQL 14 to 18.
bool is_libpq_option(std::string_view name);

}  // namespace pgherd
