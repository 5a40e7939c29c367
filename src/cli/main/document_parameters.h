// Lets PostgreSQL's own program check the parameters of a cluster document, before there is a cluster.
#pragma once

#include <map>
#include <string>

#include "cluster/spec/cluster_document.h"

namespace pgherd::app {

// `postgres_bin`: where PostgreSQL's programs are; empty = the newest that is found. If they cannot be asked,
// it says so and refuses nothing.
std::map<std::string, std::string> refused_parameters(const ClusterDocument& document,
                                                      const std::string& postgres_bin);

}  // namespace pgherd::app
