// Reads the output of pg_controldata under LC_ALL=C.
#pragma once

#include <string_view>

#include "cluster/model/postgres_state.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

Result<ControlData> parse_controldata(std::string_view text);

}  // namespace pgherd::postgres
