// The ways from backups to a target: which backup of which repository, and along which timeline.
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
    int repository = 1;
    std::string archive;  // tells the versions of PostgreSQL in that repository apart
    BackupSeen backup;
    Timeline timeline;
    // A recovery that runs out of WAL at this position or later has the state at the target. Without it,
    // the recovery must find the target itself.
    std::optional<Lsn> enough;
    // The first segment that is missing before later ones. A recovery that goes beyond its beginning has read
    // a segment of another timeline in its place.
    std::optional<WalFile> gap;
    Lsn reach;              // the end of the unbroken WAL
    std::string if_absent;  // what to tell people if the WAL ends before the target
};

// The best route first. There are several from one repository only if nobody can tell before a recovery where
// the target is. `present` is given for a cluster that runs: the target `latest` must get at least there.
Result<std::vector<Route>> routes_to(const Target& target, const std::vector<Repository>& repositories,
                                     const std::optional<WalPosition>& present, WallTime now);

// Fails unless a recovery along the route may end at this position.
Status check_end(const Route& route, Lsn end, bool found_target);

// The recovery settings of PostgreSQL that follow the route to the target, and end there.
std::map<std::string, std::string> recovery_settings(const Target& target, const Route& route);

}  // namespace pgherd::care
