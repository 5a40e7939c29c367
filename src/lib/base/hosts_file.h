// A file that lists servers, and that another program keeps up to date.
#pragma once

#include <string>
#include <vector>

#include "lib/base/endpoint.h"

namespace pgherd {

// One `host:port` per line; blank lines and comments are skipped. An empty list is an error.
Result<std::vector<Endpoint>> read_hosts_file(const std::string& path);

}  // namespace pgherd
