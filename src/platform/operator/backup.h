// A PostgresBackup: one order to the leader's steward, and its outcome.
//
// The order's id is the resource's uid. A steward carries out each id once, so it is safe to send it again.
#pragma once

#include <optional>

#include "platform/operator/plan.h"

namespace pgherd::kube_operator {

bool has_ended(const JsonObject& backup);

struct BackupStep {
    std::optional<Call> order;
    JsonObject status;
};
// `cluster`: the one that it names. Its `resource` is empty if there is none.
BackupStep reconcile_backup(const JsonObject& backup, const Observed& cluster);
// The status to write instead of the step's if its order has not reached the steward.
JsonObject undelivered_status(const JsonObject& backup, const std::string& why, WallTime now);

}  // namespace pgherd::kube_operator
