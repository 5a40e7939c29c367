// The variables of a process: our own, and those that a child gets.
#pragma once

#include <map>
#include <string>

namespace pgherd {

using Environment = std::map<std::string, std::string, std::less<>>;

Environment current_environment();

}  // namespace pgherd
