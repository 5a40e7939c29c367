// Where a cluster's store is, in words that a copy of the cluster's files does not have
// (postgres/backups/ownership.h).
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "postgres/backups/ownership.h"

namespace pgherd::steward {

// The same on all members. Empty for etcd, whose addresses members may spell differently.
std::string home_of(const StoreConfig& store);
// Only a file on this machine can be seen.
care::OwnersHome look_for_home(const std::string& home, const StoreConfig& own);

}  // namespace pgherd::steward
