// The file in the steward's directory that keeps the orders of one duty.
#pragma once

#include <memory>
#include <string_view>

#include "steward/core/orders.h"
#include "steward/core/settings.h"

namespace pgherd::steward {

// `settings` outlives it.
std::unique_ptr<OrderFile> make_order_file(const Settings& settings, std::string_view duty);

}  // namespace pgherd::steward
