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

// Adds doubts about parameters that pgherd overrules, and about extensions and a time zone that the
// PostgreSQL of this machine does not have. The members may run on other machines, so these are not refused.
void add_postgres_doubts(ClusterDocument& document, const std::string& postgres_bin);

}  // namespace pgherd::app
