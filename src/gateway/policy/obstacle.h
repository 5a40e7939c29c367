// Why a session cannot move.
#pragma once

#include <string>

#include <fmt/format.h>

#include "cluster/api/gateway_report.h"
#include "gateway/protocol/message.h"

namespace pgherd::gateway {

struct Obstacle {
    api::SessionLoss loss;
    std::string detail = {};
};

// What the client is told.
inline Notice notice_of(const Obstacle& obstacle) {
    return {.sqlstate = std::string(errcode::kAdminShutdown),
            .message = "terminating connection because the session could not be moved to another server",
            .detail = fmt::format("The session {}{}{}.", describe(obstacle.loss),
                                  obstacle.detail.empty() ? "" : ": ", obstacle.detail),
            .hint = "Reconnect to continue."};
}

}  // namespace pgherd::gateway
