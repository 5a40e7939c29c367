#include "platform/operator/maintenance.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "platform/operator/configuration.h"
#include "platform/operator/members.h"

namespace pgherd::kube_operator {
namespace {

// A standby cannot have less of these than its primary.
constexpr auto kSharedLimits =
    std::to_array<std::string_view>({"max_connections", "max_worker_processes", "max_wal_senders",
                                     "max_prepared_transactions", "max_locks_per_transaction"});

bool lowers_shared_limit(const Answers& answers) {
    return std::ranges::any_of(kSharedLimits, [&](std::string_view name) {
        const JsonObject& values = kubernetes::section_at(answers.status, {"pending_restart_reason", name});
        return number_in(values, "new_value") < number_in(values, "old_value");
    });
}

// Empty if restarts may begin.
std::string obstacle_to_maintenance(const Observed& observed) {
    if (flag_in(observed.cluster, "pause")) return "the cluster is paused";
    return observed.is_whole() ? "" : "not all members are well";
}

void plan_restart(const Observed& observed, const std::string& member, Plan& plan) {
    const Answers& answers = observed.answers_of(member);
    const std::string leader = observed.leader();
    // A standby may need another one after the primary's.
    const std::string attempt = fmt::format(
        "{} {} {} {}", member, number_in(object_or_empty(observed.resource, "metadata"), "generation"),
        to_text(object_or_empty(answers.status, "pending_restart_reason")),
        member == leader ? "" : text_in(observed.answers_of(leader).status, "postmaster_start_time"));
    if (observed.restarts.contains(attempt))
        return plan.wait("RestartNeeded",
                         fmt::format("{} was restarted, and still waits for a restart for {}.", member,
                                     parameters_awaiting_restart(answers)));
    plan.changes.emplace_back(Call{member, "POST", "restart", {{"restart_pending", true}}, attempt});
    plan.wait("Restarting",
              fmt::format("{} is restarting for {}.", member, parameters_awaiting_restart(answers)));
}

// Standbys come first, so that a value with which PostgreSQL does not start costs no primary. Then one
// switchover restarts the former primary. A lower limit must reach the primary first, which then restarts in
// its place.
void plan_restarts(const Observed& observed, Plan& plan) {
    const std::string leader = observed.leader();
    std::vector<std::string> waiting;
    for (const auto& [name, answers] : observed.answers)
        if (!parameters_awaiting_restart(answers).empty()) waiting.push_back(name);
    if (waiting.empty()) return;
    const std::string parameters = parameters_awaiting_restart(observed.answers_of(waiting.front()));
    if (const std::string obstacle = obstacle_to_maintenance(observed); !obstacle.empty())
        return plan.wait("Restarting",
                         fmt::format("A restart for {} waits, because {}.", parameters, obstacle));
    if (lowers_shared_limit(observed.answers_of(leader)) || observed.replicas() == 1)
        return plan_restart(observed, leader, plan);
    std::erase(waiting, leader);
    if (!waiting.empty()) return plan_restart(observed, waiting.front(), plan);
    plan.wait("Restarting",
              plan_switchover(observed, plan)
                  ? fmt::format("{} is handing over, to restart for {}.", leader, parameters)
                  : fmt::format("{} must restart for {}, but nobody can take over.", leader, parameters));
}

// A failed upgrade may have stopped the cluster for a while, so each generation gets one attempt. The status
// notes it first. An attempt that began since then is that one.
void plan_upgrade(const Observed& observed, int postgres, Plan& plan) {
    const JsonObject& order = object_or_empty(observed.status(), "upgradeOrder");
    const std::int64_t generation = number_in(object_or_empty(observed.resource, "metadata"), "generation");
    const std::string began = text_in(observed.upgrade, "began");
    const bool noted = number_in(order, "generation") == generation;
    if (noted && began != text_in(order, "after") && text_in(observed.upgrade, "phase") == "failed")
        return plan.wait("UpgradeFailed",
                         text_in(observed.upgrade, "text") + " Any change of the spec tries again.");
    if (const std::string obstacle = obstacle_to_maintenance(observed); !obstacle.empty())
        return plan.wait("Upgrading",
                         fmt::format("The upgrade to PostgreSQL {} waits, because {}.", postgres, obstacle));
    plan.wait("Upgrading", fmt::format("The upgrade to PostgreSQL {} begins.", postgres));
    if (noted)
        plan.changes.emplace_back(Call{observed.leader(), "POST", "upgrade", {{"to", postgres}}});
    else
        plan.upgrade_order = {{"generation", generation}, {"after", began}};
}

void wait_for_rollout(const Observed& observed, Plan& plan) {
    const JsonObject& stateful_set = observed.stateful_set();
    if (!is_seen_by_controller(stateful_set))
        return plan.wait("Applying", "Kubernetes has not seen the changed StatefulSet yet.");
    const auto outdated = std::ranges::count_if(
        observed.all(Kind::pod), [&](const JsonObject* pod) { return is_outdated(*pod, stateful_set); });
    if (outdated > 0)
        plan.wait("RollingUpdate",
                  fmt::format("{} of {} pods are still to be replaced.", outdated, observed.replicas()));
}

}  // namespace

void plan_maintenance(const Observed& observed, const Resource& resource, Plan& plan) {
    wait_for_rollout(observed, plan);
    if (!plan.pending.empty()) return;
    plan_restarts(observed, plan);
    const int running = observed.running_postgres();
    if (plan.pending.empty() && running != 0 && resource.document.postgres > running)
        plan_upgrade(observed, resource.document.postgres, plan);
}

}  // namespace pgherd::kube_operator
