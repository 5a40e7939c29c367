// Reads the output of pg_controldata under LC_ALL=C.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/postgres_state.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

Result<ControlData> parse_controldata(std::string_view text);

// The state alone, from the file itself, for those who ask every few milliseconds. Nothing: it cannot be
// read.
std::optional<ControlState> control_state(const std::string& data_dir);

}  // namespace pgherd::postgres
