// The body of GET /upgrade: the latest attempt at a major upgrade.
#pragma once

#include <string>

#include "cluster/api/operation.h"
#include "cluster/model/upgrade.h"

namespace pgherd::api {

struct UpgradeStatus {
    UpgradePhase phase = UpgradePhase::rehearse;  // also for a phase that only a later release knows
    int from = 0;
    int to = 0;
    std::string began;  // names the attempt
    std::string text;
    std::string progress;  // of this member

    static UpgradeStatus of(const UpgradeRecord& record);
    bool under_way() const { return phase < UpgradePhase::done; }
    Operation operation() const;
};

void fields(Codec& codec, UpgradeStatus& upgrade);

}  // namespace pgherd::api
