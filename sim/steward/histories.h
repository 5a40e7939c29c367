// Runs seeded histories. HISTORIES in the environment sets their number, and SEED picks a single one
// and traces it.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/ports/clock.h"

namespace pgherd::sim {

inline void trace(const Clock& clock, std::string_view event) {
    static const bool wanted = std::getenv("SEED") != nullptr;
    if (wanted)
        fmt::print("{:.3f} {}\n", std::chrono::duration<double>(clock.now().time_since_epoch()).count(),
                   event);
}

// `history` returns the invariant that a seed violates, or an empty string. This function returns the first
// violation together with its seed, or an empty string if there is none.
inline std::string first_violation(const std::function<std::string(std::uint64_t)>& history) {
    const auto setting = [](const char* name, std::uint64_t otherwise) {
        const char* text = std::getenv(name);
        return parse_uint(text ? text : "").value_or(otherwise);
    };
    const std::uint64_t only = setting("SEED", 0);
    for (std::uint64_t seed = only ? only : 1; seed <= (only ? only : setting("HISTORIES", 1000)); ++seed)
        if (const std::string violation = history(seed); !violation.empty())
            return fmt::format("SEED={}: {}", seed, violation);
    return {};
}

}  // namespace pgherd::sim
