#include "platform/operator/maintenance.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/api/operation.h"
#include "cluster/rolling/planner.h"

namespace pgherd::kube_operator {
namespace {

void plan_restarts(const Observed& observed, Plan& plan) {
    using Action = rolling::Step::Action;
    // Any change of the spec tries a restart again that has not helped.
    const std::string generation = fmt::format("{} ", kubernetes::generation_of(observed.resource));
    rolling::Facts facts = observed.rolling_facts();
    rolling::want_restarts(facts);
    for (const std::string& attempt : observed.restarts)
        if (attempt.starts_with(generation)) facts.attempts.insert(attempt.substr(generation.size()));
    const rolling::Step step = rolling::next_step(facts);
    if (step.text.empty()) return;
    if (step.action == Action::none || step.action == Action::stuck)
        return plan.wait("RestartNeeded", step.text + ".");
    if (step.acts())
        plan.changes.emplace_back(Call{step.member, rolling::request_for(step), generation + step.attempt});
    plan.wait("Restarting", fmt::format("The rolling restart {} {}.",
                                        step.acts() ? "is about to" : "is waiting because", step.text));
}

// A failed upgrade may have stopped the cluster for a while, so each generation gets one attempt. The status
// notes it first. An attempt that began since then is that one.
void plan_upgrade(const Observed& observed, int postgres, Plan& plan) {
    const JsonObject& order = object_or_empty(observed.status(), "upgradeOrder");
    const std::int64_t generation = kubernetes::generation_of(observed.resource);
    const std::string began = observed.upgrade ? observed.upgrade->began : "";
    const bool noted = number_in(order, "generation") == generation;
    if (noted && began != text_in(order, "after") && observed.upgrade &&
        observed.upgrade->phase == UpgradePhase::failed)
        return plan.wait("UpgradeFailed", observed.upgrade->text + " Change the spec in any way to retry.");
    // A pending upgrade would hold up the cut-over that ends an import.
    const auto running = observed.answers_of(observed.leader()).steward.exclusive_operations();
    if (const Status allowed = api::check_overlap(running, api::OperationKind::major_upgrade); !allowed)
        return plan.warnings.push_back(fmt::format("The upgrade to PostgreSQL {} is waiting because {}.",
                                                   postgres, allowed.error().message));
    if (observed.cluster.pause || !observed.is_whole())
        return plan.wait(
            "Upgrading",
            fmt::format("The upgrade to PostgreSQL {} is waiting because {}.", postgres,
                        observed.cluster.pause ? "the cluster is paused" : "not all members are ready"));
    plan.wait("Upgrading", fmt::format("The upgrade to PostgreSQL {} is starting.", postgres));
    if (noted)
        plan.changes.emplace_back(Call{observed.leader(), api::begin_upgrade(postgres)});
    else
        plan.upgrade_order = {{"generation", generation}, {"after", began}};
}

void wait_for_rollout(const Observed& observed, Plan& plan) {
    const JsonObject& stateful_set = observed.stateful_set();
    if (!is_seen_by_controller(stateful_set))
        return plan.wait("Applying", "The StatefulSet controller has not observed the change yet.");
    const auto outdated = std::ranges::count_if(
        observed.all(Kind::pod), [&](const JsonObject* pod) { return is_outdated(*pod, stateful_set); });
    if (outdated > 0)
        plan.wait("RollingUpdate",
                  fmt::format("{} of {} pods remain to be replaced.", outdated, observed.replicas()));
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
