// What several repositories hold together.
//
// Each may be stale or have gaps. A restore can take its backup from one, and each WAL segment from whichever
// has it, so it is planned on their union.
#pragma once

#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// The repositories that can be read and hold the same history as the one that was written last, as if they
// were one. Each backup says where it is. Segments that are marked as damaged count, because a restore checks
// each file that it reads. Without any such repository, the result has no stanza.
Repository combined(const std::vector<Repository>& repositories);

// The part of each of those repositories that has this system, before or after a major upgrade.
std::vector<const Repository*> parts_with(std::uint64_t system_id,
                                          const std::vector<Repository>& repositories);

}  // namespace pgherd::care
