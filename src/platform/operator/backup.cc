#include "platform/operator/backup.h"

#include <fmt/format.h>

#include "cluster/api/operation_client.h"
#include "cluster/spec/cluster_document.h"
#include "platform/operator/status.h"

namespace pgherd::kube_operator {
namespace {

constexpr Duration kPatienceForCredentials = std::chrono::seconds(20);

JsonObject backup_status(const JsonObject& backup, WallTime now, const std::string& phase,
                         const std::string& message) {
    const auto holds = [&](const char* type, bool truly) {
        return condition(backup, type,
                         truly ? std::vector<Finding>() : std::vector<Finding>{{phase, message}},
                         {phase, message}, now);
    };
    return {{"phase", phase},
            {"conditions",
             JsonArray{holds("Complete", phase == "Completed"), holds("Failed", phase == "Failed")}}};
}

void add_result(const api::DutyReport& duty, const std::string& label, JsonObject& status) {
    for (const api::Backup& made : duty.backups.value_or(std::vector<api::Backup>()))
        if (made.label == label)
            merge_patch(status, {{"label", made.label},
                                 {"type", made.type},
                                 {"began", made.began},
                                 {"ended", made.ended},
                                 {"size", made.size}});
}

// Looks for the order on all members, because after a failover the former leader may still have it.
std::optional<JsonObject> status_of_order(const JsonObject& backup, const Observed& cluster) {
    for (const auto& [member, answers] : cluster.answers) {
        const auto operation = api::find_operation(answers.steward, member, kubernetes::uid_of(backup));
        if (!operation) continue;
        if (operation->open())
            return backup_status(backup, cluster.now, "Running", member + " is taking the backup.");
        const bool done = operation->state == api::OperationState::done;
        JsonObject status =
            backup_status(backup, cluster.now, done ? "Completed" : "Failed", operation->text);
        if (done) add_result(answers.steward.duty("backup"), operation->backup, status);
        return status;
    }
    return std::nullopt;
}

}  // namespace

bool has_ended(const JsonObject& backup) {
    const std::string phase = text_in(object_or_empty(backup, "status"), "phase");
    return phase == "Completed" || phase == "Failed";
}

BackupStep reconcile_backup(const JsonObject& backup, const Observed& cluster) {
    const auto without_order = [&](const char* phase, std::string_view why) {
        return BackupStep{.status =
                              backup_status(backup, cluster.now, phase,
                                            fmt::format("The PostgresCluster {} {}.", cluster.name, why))};
    };
    if (cluster.resource.empty()) return without_order("Pending", "does not exist");
    if (auto status = status_of_order(backup, cluster)) return {.status = std::move(*status)};
    if (kubernetes::section_at(cluster.resource, {"spec", "backup", "repositories"}).empty())
        return without_order("Failed", "has no repository in spec.backup");
    const std::string leader = cluster.leader();
    if (leader.empty()) return without_order("Pending", "has no primary");
    if (read_care(cluster.answers_of(leader).config).value_or(Care{}).backup.repositories.empty())
        return without_order("Pending", "has not applied its repository settings yet");
    // New credentials may be on their way to the pod, and the steward would refuse the order.
    const WallTime created =
        parse_iso(text_in(object_or_empty(backup, "metadata"), "creationTimestamp")).value_or(WallTime());
    if (cluster.answers_of(leader).steward.duty("backup").fails() &&
        cluster.now < created + kPatienceForCredentials)
        return without_order("Pending", "cannot use its repositories yet");
    api::Order order = api::Order::of(api::OperationKind::backup, kubernetes::uid_of(backup));
    order.type = text_in(object_or_empty(backup, "spec"), "type").substr(0, 4);
    return {Call{leader, api::post_order(order)},
            backup_status(backup, cluster.now, "Pending", leader + " has been asked to take the backup.")};
}

JsonObject undelivered_status(const JsonObject& backup, const std::string& why, WallTime now) {
    return backup_status(backup, now, "Pending", why);
}

}  // namespace pgherd::kube_operator
