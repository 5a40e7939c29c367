#include "platform/operator/backup.h"

#include <fmt/format.h>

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

// The text of a finished order contains the label of its backup.
void add_result(const JsonObject& duty, const std::string& text, JsonObject& status) {
    for (const Json& entry : list_in(duty, "backups")) {
        const JsonObject& made = entry.as_object();
        const std::string label = text_in(made, "label");
        // The label of an incremental backup begins with that of its full one.
        if (!text.contains(label) || label.size() <= text_in(status, "label").size()) continue;
        for (const char* key : {"label", "type", "began", "ended", "size"})
            if (const Json* value = made.if_contains(key)) status[key] = *value;
    }
}

// Looks for the order on all members, because after a failover the former leader may still have it.
std::optional<JsonObject> status_of_order(const JsonObject& backup, const Observed& cluster) {
    for (const auto& [member, answers] : cluster.answers) {
        const JsonObject& duty = object_or_empty(answers.duties, "backup");
        const JsonObject* order = object_in(object_or_empty(duty, "orders"), kubernetes::uid_of(backup));
        if (!order) continue;
        const std::string state = text_in(*order, "state");
        const std::string text = text_in(*order, "text");
        if (state != "done" && state != "failed")
            return backup_status(backup, cluster.now, "Running", member + " is at work.");
        JsonObject status =
            backup_status(backup, cluster.now, state == "done" ? "Completed" : "Failed", text);
        if (state == "done") add_result(duty, text, status);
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
        return without_order("Pending", "does not work with its repositories yet");
    // New credentials may be on their way to the pod, and the steward would refuse the order.
    const JsonObject& duty = object_or_empty(cluster.answers_of(leader).duties, "backup");
    const WallTime created =
        parse_iso(text_in(object_or_empty(backup, "metadata"), "creationTimestamp")).value_or(WallTime());
    if (text_in(duty, "state") == "failing" && cluster.now < created + kPatienceForCredentials)
        return without_order("Pending", "cannot use its repositories yet");
    const std::string type = text_in(object_or_empty(backup, "spec"), "type");
    const JsonObject order{{"duty", "backup"},
                           {"id", kubernetes::uid_of(backup)},
                           {"do", "backup"},
                           {"type", type.substr(0, 4)}};
    return {Call{leader, "POST", "steward", order},
            backup_status(backup, cluster.now, "Pending", leader + " is being asked.")};
}

JsonObject undelivered_status(const JsonObject& backup, const std::string& why, WallTime now) {
    return backup_status(backup, now, "Pending", why);
}

}  // namespace pgherd::kube_operator
