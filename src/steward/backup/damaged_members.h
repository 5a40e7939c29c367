// Members in whose files a backup has found invalid pages.
//
// The finding is in the repository (postgres/backups/findings.h), so every primary knows of it. It applies
// until the member has been reinitialized, or the damaged relations have been dropped or rewritten.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"
#include "steward/core/situation.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

// Identifies this member's copy of the data. pg_rewind keeps it, and a new clone has another. Empty without
// data.
std::string copy_identity(const Tools& tools);

// Beside the primary. By member, a text for people.
asio::awaitable<std::map<std::string, std::string>> find_damaged_members(const Tools& tools, SituationPtr now,
                                                                         std::vector<care::Damage> findings);

}  // namespace pgherd::steward
