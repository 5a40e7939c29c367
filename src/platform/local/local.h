// `pgherd up` and `pgherd down`: a cluster on one machine (see README.md).
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>

#include "cluster/spec/cluster_document.h"

namespace pgherd::local {

// Gives the parameters that PostgreSQL would refuse, and why. The second argument says where its programs
// are.
using ParametersRefused =
    std::function<std::map<std::string, std::string>(const ClusterDocument&, const std::string&)>;

// Give the exit code: 0 done, 1 it could not be done, 2 wrong usage.
int up_main(std::span<const std::string> args, const ParametersRefused& refused);
int down_main(std::span<const std::string> args);

}  // namespace pgherd::local
