// Other PostgreSQL servers that run on this machine, and the tablespaces that they would share with this one.
//
// WAL names a tablespace by its absolute path. A standby that sees the same directory as its primary replays
// old changes into the primary's files. Servers in other mount namespaces share a directory only if it is the
// same inode for both.
#pragma once

#include <string>
#include <vector>

#include <sys/types.h>

namespace pgherd::postgres {

struct Neighbor {
    pid_t postmaster = 0;

    // A path to its data directory that is valid in any mount namespace, as long as the server runs.
    std::string data_dir() const;
    // The OIDs of its tablespaces that the instance in `own_data_dir` uses too, or will once it has replayed
    // their creation.
    std::vector<std::string> shared_tablespaces(const std::string& own_data_dir) const;
    bool uses_tablespace(const std::string& directory) const;
};

std::vector<Neighbor> running_servers();
// The running primaries that have the system identifier of this data directory, except its own server.
std::vector<Neighbor> local_primaries(const std::string& data_dir);

}  // namespace pgherd::postgres
