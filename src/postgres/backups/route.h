// The ways from backups to a target: which backup of which repository, and along which timeline. The WAL may
// come from all repositories (combined.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"
#include "postgres/backups/target.h"

namespace pgherd::care {

struct Route {
    Target target;
    bool stops_before_target = false;
    std::uint64_t system_id = 0;  // tells the versions of PostgreSQL in the repositories apart
    BackupSeen backup;
    Timeline timeline;
    std::string history;  // of that timeline
    std::uint64_t segment_size = kDefaultSegmentSize;
    // A recovery that runs out of WAL at this position or later has the state at the target. Without it,
    // the recovery must find the target itself.
    std::optional<Lsn> enough;
    // The first segment that is missing before later ones. A recovery that goes beyond its beginning has read
    // a segment of another timeline in its place.
    std::optional<WalFile> gap;
    Lsn reach;              // the end of the unbroken WAL
    std::string if_absent;  // what to tell people if the WAL ends before the target
};

// The best route first: from the newest backup to the oldest, and those that are known to be damaged last.
// `present` is given for a cluster that runs: the target `latest` must get at least there.
Result<std::vector<Route>> routes_to(const Target& target, const std::vector<Repository>& repositories,
                                     const std::optional<WalPosition>& present, WallTime now);

struct WalSource {
    int repository = 1;
    WalChecksum checksum = 0;
};
// Where each segment of a route is: first in the repository of its backup, and last where it is marked as
// damaged.
std::map<WalFile, std::vector<WalSource>> wal_sources(const Route& route,
                                                      const std::vector<Repository>& repositories);

// Fails unless a recovery along the route may end at this position.
Status check_end(const Route& route, Lsn end, bool found_target);

// The recovery settings of PostgreSQL that follow the route to the target, and end there.
std::map<std::string, std::string> recovery_settings(const Target& target, const Route& route);

}  // namespace pgherd::care
