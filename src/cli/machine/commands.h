// `pgherd init`, `pgherd join` and `pgherd machine`: a cluster on machines with systemd.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/spec/cluster_document.h"

namespace pgherd::machine {

// Reads a cluster spec with all checks of `pgherd check`.
using SpecReader = std::function<Result<ClusterDocument>(const std::string& path)>;

// Exit codes: 0 done, 1 it could not be done, 2 usage error.
int init_main(const std::vector<std::string>& args, const SpecReader& read_spec);
int join_main(const std::vector<std::string>& args);
int machine_main(const std::vector<std::string>& args);

}  // namespace pgherd::machine
