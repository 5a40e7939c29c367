// Files that are named on the command line, or found where a cluster is.
#pragma once

#include <string>

#include "lib/base/result.h"

namespace pgherd::ctl {

// Gives the content of the file. An error has the given code, which decides the exit code.
Result<std::string> read_named_file(const std::string& path, ErrorCode code);

}  // namespace pgherd::ctl
