// The first data of a new cluster, from backups of another cluster or of a lost one.
//
// The agent calls this program for it while it makes the cluster. What it leaves in the data directory is an
// instance that has recovered to the moment and was shut down in order.
#pragma once

#include <string>
#include <vector>

#include "cluster/spec/cluster_document.h"

namespace pgherd::steward {

// What only this machine can tell of the section `backup`: whether its pgBackRest is new enough, and whether
// the moment of the origin can be read.
Status check_backup_spec(const ClusterDocument& document);

// `pgherd first-data AGENT.yml`. Gives the exit code: 0 the data is there, 1 it is not, 2 wrong usage.
int first_data_main(const std::vector<std::string>& args);

}  // namespace pgherd::steward
