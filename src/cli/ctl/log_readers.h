// The places from which the lines of a log can be read: a file, a supervisor, an agent's REST API.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "cli/ctl/log_text.h"
#include "cluster/client/member_client.h"
#include "lib/base/result.h"

namespace pgherd::ctl {

// The first call gives the end of the log, and each later one the lines that are new.
using ReadLines = std::function<Result<Lines>()>;

// Begins with the `last` lines, and follows the file through rotations. `path` is asked for each time. A file
// that does not exist has no lines yet.
ReadLines file_reader(std::function<std::string()> path, std::size_t last);
// What the supervisor keeps in memory of a service, in the form of its files.
ReadLines supervisor_reader(EventLoop& loop, std::string socket, std::string service);
// GET /log
ReadLines agent_reader(EventLoop& loop, MemberClient& client, std::string api_url);

}  // namespace pgherd::ctl
