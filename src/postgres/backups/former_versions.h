// The backups from before a major upgrade.
//
// No WAL leads across an upgrade, so each version has a recovery window of its own, and a target lies in one
// of them. Only a new cluster can begin with the data of a former version.
#pragma once

#include <optional>
#include <vector>

#include "postgres/backups/route.h"

namespace pgherd::care {

// The former version in which the target lies. Null if it lies in none, or if only a recovery can tell.
// Error: not_found, for a time between two windows.
Result<const Repository*> former_version_with(const Target& target, const Repository& repository);

// routes_to() for a new cluster, in whichever version has the target. `latest` always means the present one.
Result<std::vector<Route>> routes_in_any_version(const Target& target, const Repository& repository,
                                                 WallTime now);
// The part of the repository that such a route reads.
const Repository& version_of(const Route& route, const Repository& repository);

// The last seal of a version whose WAL has ended at `end`. Nothing if the repository has it already, or lacks
// WAL for it.
std::optional<Seal> closing_seal(const Repository& repository, const Checkmark& end);

}  // namespace pgherd::care
