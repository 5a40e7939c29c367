// The routes that RestApi answers, as a list. docs/reference/rest-api.md is checked against it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "agent/brain/rest_auth.h"

namespace pgherd::agent {

struct Route {
    std::string_view method;
    std::string_view path;
    std::optional<Caller> caller;  // whose rights are checked; nothing = the route is open
};

std::vector<Route> health_routes();
// All of them, the health checks included.
std::vector<Route> rest_routes();

}  // namespace pgherd::agent
