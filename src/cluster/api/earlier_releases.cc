#include "cluster/api/earlier_releases.h"

#include "lib/base/text.h"

namespace pgherd::api::earlier_releases {

Reason reason_of(int status, std::string_view text) {
    const bool changed_leader = text.starts_with("Switched over") || text.starts_with("Failed over");
    if (status / 100 == 2) return changed_leader ? Reason::not_as_asked : Reason::none;
    if (trim(text).ends_with("already in progress")) return Reason::busy;
    if (text.contains("does not lead")) return Reason::not_leader;
    if (text.contains("sync_standby")) return Reason::not_synchronous;
    if (text.starts_with("no steward has reported")) return Reason::no_steward;
    const bool tried = changed_leader || text.starts_with("restart failed") ||
                       text.starts_with("Switchover ") || text.starts_with("Failover ");
    return status == 503 && tried ? Reason::attempt_failed : Reason::none;
}

// The label of an incremental backup begins with that of its full backup, so the longest one counts.
std::string backup_of(const Operation& operation, const DutyReport& duty) {
    std::string label;
    if (operation.kind != OperationKind::backup || operation.state != OperationState::done || !duty.backups)
        return label;
    for (const Backup& backup : *duty.backups)
        if (backup.label.size() > label.size() && operation.text.contains(backup.label)) label = backup.label;
    return label;
}

}  // namespace pgherd::api::earlier_releases
