// What a member recalls of the store across a major upgrade, which changes the system identifier.
#pragma once

#include <optional>

#include "cluster/model/postgres_state.h"
#include "cluster/model/recollection.h"
#include "cluster/model/upgrade.h"

namespace pgherd::agent {

// The identifier that the data had before an upgrade, if a server has run on the upgraded data. From then on
// the upgrade cannot be rolled back. Nothing once the former data has been removed.
std::optional<SystemId> superseded_system_id(const PostgresState& pg);

// The upgraded cluster has the same members, leader and synchronous standbys, and starts on timeline 1.
Recollection after_upgrade(Recollection recalled, SystemId upgraded);

// The record `upgrade` for a store that has lost it. An attempt that was in progress is complete if the
// cluster now has its data, and aborted otherwise.
UpgradeRecord after_loss(UpgradeRecord upgrade, SystemId cluster, std::optional<SystemId> superseded);

}  // namespace pgherd::agent
