// The routes that the brain's process answers itself, because they need files, streams or other members.
// RestApi answers the rest. docs/reference/rest-api.md is checked against both.
#pragma once

#include <array>

#include "agent/brain/rest_routes.h"

namespace pgherd::app {

enum class OwnAnswer { events, heartbeat, why, checks, decisions, log };

struct OwnRoute {
    agent::Route route;
    OwnAnswer answer;
};

inline constexpr std::array kOwnRoutes{
    OwnRoute{{"GET", "/events"}, OwnAnswer::events},
    OwnRoute{{"GET", "/heartbeat"}, OwnAnswer::heartbeat},
    OwnRoute{{"GET", "/why"}, OwnAnswer::why},
    OwnRoute{{"GET", "/checks"}, OwnAnswer::checks},
    OwnRoute{{"GET", "/decisions"}, OwnAnswer::decisions},
    OwnRoute{{"GET", "/log", agent::Caller::anyone}, OwnAnswer::log},
};

}  // namespace pgherd::app
