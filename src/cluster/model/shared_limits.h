// The settings that size shared memory, of which a standby cannot have less than its primary.
#pragma once

#include <array>
#include <string_view>

#include "lib/base/text.h"

namespace pgherd {

inline constexpr auto kSharedLimits =
    std::to_array<std::string_view>({"max_connections", "max_worker_processes", "max_wal_senders",
                                     "max_prepared_transactions", "max_locks_per_transaction"});

// Compares two values of a limit. False if either is not a number.
inline bool is_lower(std::string_view value, std::string_view limit) {
    const auto first = parse_int(value), second = parse_int(limit);
    return first && second && *first < *second;
}

}  // namespace pgherd
