// `pgherd machine-service`, which the supervisor runs on a machine that was set up by `init` or `join`.
#pragma once

#include <string>
#include <vector>

namespace pgherd::machine {

int service_main(const std::vector<std::string>& args);

}  // namespace pgherd::machine
