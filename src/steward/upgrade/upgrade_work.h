// The SQL of the steps after a major upgrade (steward/policy/upgrade.h).
//
// The progress is a setting of the database template0. There it reaches all standbys and backups together
// with the work itself, affects no session, and is in no dump.
#pragma once

#include <string>
#include <vector>

#include "steward/core/tools.h"
#include "steward/policy/upgrade.h"

namespace pgherd::steward {

// Fills in the progress and the databases. Error: conflict, while PostgreSQL starts, stops or is a standby.
Async<void> read_upgrade_facts(const Tools& tools, care::UpgradeFacts& facts);

// Gives what it could not do, each with a remedy. An error means that it could not even try.
Async<std::vector<std::string>> take_upgrade_step(const Tools& tools, care::UpgradeStep step,
                                                  care::UpgradeFacts facts, care::AccountWishes wishes);

}  // namespace pgherd::steward
