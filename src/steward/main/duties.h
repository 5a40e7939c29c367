// All duties of a steward. A new one is a file of its own and a line in duties.cc.
#pragma once

#include <memory>
#include <vector>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

std::vector<std::unique_ptr<Duty>> make_duties(const Tools& tools);

}  // namespace pgherd::steward
