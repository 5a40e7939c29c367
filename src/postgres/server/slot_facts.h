// What the server tells about its replication slots, and the settings that permanent logical slots need.
#pragma once

#include <string_view>

#include "cluster/model/slot_state.h"
#include "lib/json/json.h"
#include "postgres/server/rendering.h"

namespace pgherd::postgres {

// An SQL expression that gives a JSON array, and one of its elements.
std::string_view slots_column();
SlotState slot_state(const Json& row);

void add_slot_parameters(const RenderInput& input, Parameters& parameters);

}  // namespace pgherd::postgres
