// What a member needs an administrator for, as `ctl status` and the operator show it.
#pragma once

#include <string>
#include <vector>

#include "lib/json/json.h"

namespace pgherd::health {

struct Trouble {
    std::string topic;
    std::string text;
};

// What the agent itself cannot mend, and parameters without which PostgreSQL runs. `status`: of GET /patroni.
std::vector<Trouble> troubles_in(const JsonObject& status);

}  // namespace pgherd::health
