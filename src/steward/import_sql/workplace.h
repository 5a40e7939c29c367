// The import duty on the real servers.
#pragma once

#include <memory>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

std::unique_ptr<Duty> make_import_duty(const Tools& tools);

}  // namespace pgherd::steward
