// The duties that warn of what would stop PostgreSQL or lose its data.
//
// They share what they read from the server, so the work runs beside them. Each duty only reports one
// finding.
#pragma once

#include <memory>
#include <vector>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

std::vector<std::unique_ptr<Duty>> make_check_duties(const Tools& tools);

}  // namespace pgherd::steward
