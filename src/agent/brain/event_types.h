// The types of event that `GET /events` sends. docs/reference/rest-api.md is checked against this list.
#pragma once

#include <array>
#include <string_view>

namespace pgherd::agent {

inline constexpr auto kEventTypes = std::to_array<std::string_view>(
    {"cluster", "leader", "primary", "handing_over", "upgrading", "member", "member_gone", "config",
     "scheduled_switchover", "positions", "decision", "order", "stale", "problems", "troubles"});

}  // namespace pgherd::agent
