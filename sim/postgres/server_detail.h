// Shared by the parts of Server.
#pragma once

#include <string_view>
#include <utility>

#include "sim/postgres/server.h"

namespace pgherd::sim {

inline constexpr std::string_view kForeign = "a foreign data directory is never touched";

inline constexpr std::uint64_t kBulk = 80 << 20;  // bytes of WAL

template <class F>
void Server::later(Duration delay, F then) {
    world_.clock.after(delay, [this, run = run_, then = std::move(then)]() mutable {
        if (run == run_) then();
    });
}

}  // namespace pgherd::sim
