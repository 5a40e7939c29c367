// PostgreSQL's memory parameters for a given amount of memory. The operator, the charm and the agents all
// size it with this function; each of them finds out by itself how much memory there is.
#pragma once

#include <algorithm>
#include <cstdint>

#include "lib/json/fields.h"

namespace pgherd {

// In bytes.
struct MemorySizing {
    std::int64_t shared_buffers = 0;
    std::int64_t effective_cache_size = 0;
    std::int64_t maintenance_work_mem = 0;
};

constexpr MemorySizing sizing_for(std::int64_t memory) {
    constexpr std::int64_t kMostForMaintenance = 1 << 30;  // each autovacuum worker may use as much
    return {.shared_buffers = memory / 4,
            .effective_cache_size = memory * 3 / 4,
            .maintenance_work_mem = std::min(memory / 16, kMostForMaintenance)};
}

// `postgresql.memory_percent` of a dynamic configuration: the share of its machine for which each agent sizes
// PostgreSQL. 0 = the agents do not size it.
inline std::int64_t memory_percent(const JsonObject& config) {
    return number_in(object_or_empty(config, "postgresql"), "memory_percent");
}

inline void set_memory_percent(JsonObject& config, int percent) {
    JsonObject postgresql = object_or_empty(config, "postgresql");
    postgresql["memory_percent"] = percent;
    config["postgresql"] = std::move(postgresql);
}

}  // namespace pgherd
