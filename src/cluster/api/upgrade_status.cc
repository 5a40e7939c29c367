#include "cluster/api/upgrade_status.h"

namespace pgherd::api {

UpgradeStatus UpgradeStatus::of(const UpgradeRecord& record) {
    return {.phase = record.phase,
            .from = record.from,
            .to = record.to,
            .began = to_iso(record.began),
            .text = describe(record)};
}

Operation UpgradeStatus::operation() const {
    return {.id = "upgrade",
            .kind = OperationKind::major_upgrade,
            .state = under_way()                     ? OperationState::running
                     : phase == UpgradePhase::failed ? OperationState::failed
                                                     : OperationState::done,
            .text = text,
            .began = began};
}

void fields(Codec& codec, UpgradeStatus& upgrade) {
    codec.word("phase", upgrade.phase, parse_upgrade_phase, UpgradePhase::rehearse);
    codec.always("from", upgrade.from);
    codec.always("to", upgrade.to);
    codec.always("began", upgrade.began);
    codec.always("text", upgrade.text);
    codec.always("progress", upgrade.progress);
}

}  // namespace pgherd::api
