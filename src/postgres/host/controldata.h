// Reads the control file of a data directory. No other code runs pg_controldata on one.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/postgres_state.h"
#include "lib/base/result.h"
#include "lib/eventloop/async.h"
#include "postgres/host/binaries.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// Runs pg_controldata on `directory`, an absolute path. `environment` holds additional "NAME=value" entries.
Async<ControlData> read_controldata(const Identity& identity, const Binaries& programs, std::string directory,
                                    Duration timeout = std::chrono::seconds(10),
                                    std::vector<std::string> environment = {});
// Parses the output of pg_controldata under LC_ALL=C.
Result<ControlData> parse_controldata(std::string_view text);

// The state alone, from the file itself, for those who ask every few milliseconds. Nothing: it cannot be
// read.
std::optional<ControlState> control_state(const std::string& data_dir);
// The same for the system identifier.
std::optional<SystemId> control_system_id(const std::string& data_dir);
// The same for the position of the latest checkpoint.
std::optional<Lsn> control_checkpoint(const std::string& data_dir);

}  // namespace pgherd::postgres
