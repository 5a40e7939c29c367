// An event of PostgreSQL's log files as a line like those of the agent and the steward (lib/eventloop/log.h):
// `time`, `level`, `name`, `event` ("postgres"), `text`, and what steward/policy/server_log.h knows beside
// that.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/time.h"
#include "lib/eventloop/log.h"
#include "steward/policy/server_log.h"

namespace pgherd::steward {

// `now` counts for an event that does not say when it was. No line is longer than 4096 bytes: the longest
// texts lose their ends, and "…" stands there.
std::string server_log_line(const care::ServerLogEvent& event, std::string_view name, LogFormat format,
                            WallTime now);

}  // namespace pgherd::steward
