#include "agent/brain/upgrade_recollection.h"

namespace pgherd::agent {

std::optional<SystemId> superseded_system_id(const PostgresState& pg) {
    const auto& upgraded = pg.upgraded;
    if (!upgraded || upgraded->unused || !pg.control || pg.control->system_id != upgraded->system_id)
        return std::nullopt;
    return upgraded->former_system_id;
}

Recollection after_upgrade(Recollection recalled, SystemId upgraded) {
    recalled.system_id = upgraded;
    recalled.timeline = Timeline{1};
    recalled.claim = {};
    return recalled;
}

UpgradeRecord after_loss(UpgradeRecord upgrade, SystemId cluster, std::optional<SystemId> superseded) {
    if (!upgrade.under_way()) return upgrade;
    const bool complete = upgrade.system_id == cluster;
    upgrade.phase = complete ? UpgradePhase::done : UpgradePhase::failed;
    upgrade.why = "The store lost its records while the upgrade was in progress.";
    if (complete && superseded && !upgrade.was_upgraded_from(*superseded))
        upgrade.former_system_ids.push_back(*superseded);
    return upgrade;
}

}  // namespace pgherd::agent
