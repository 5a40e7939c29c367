// The key `postgresql.wal_dir`: a directory, usually on a volume of its own, in which a member keeps its WAL.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"

namespace pgherd {

// Empty: pg_wal stays where it is.
std::string wal_dir_of(const AgentConfig& config);

// Whether `wal_dir` is an absolute path without ".." outside of the data directory, which is replaced as a
// whole.
bool may_keep_wal(const std::string& wal_dir, const std::string& data_dir);

}  // namespace pgherd
