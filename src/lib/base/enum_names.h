// A table of the names under which enumerators are written down, and the lookup in both directions.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "lib/base/assert.h"

namespace pgherd {

template <class Enum>
struct EnumName {
    Enum value;
    std::string_view name;
};

// Every enumerator must be in the table. If it is there twice, the first name counts.
std::string_view enum_name(const auto& table, auto value) {
    const auto found = std::ranges::find_if(table, [&](const auto& entry) { return entry.value == value; });
    PGHERD_ASSERT(found != std::ranges::end(table));
    return found->name;
}

auto enum_value(const auto& table, std::string_view name) -> std::optional<decltype(table[0].value)> {
    for (const auto& entry : table)
        if (entry.name == name) return entry.value;
    return std::nullopt;
}

}  // namespace pgherd
