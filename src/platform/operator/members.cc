#include "platform/operator/members.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/health/judgement.h"
#include "cluster/rolling/planner.h"

namespace pgherd::kube_operator {
namespace {

constexpr const char* kSlotsTtl = "member_slots_ttl";
constexpr const char* kFormerSlotsTtl = "former_member_slots_ttl";  // false = there was none

// Claims may also be those of members that were removed.
int former_members(const Observed& observed) {
    if (observed.config.empty()) return 0;
    const std::int64_t claims = observed.count_by_ordinals(Kind::claim);
    return static_cast<int>(std::min(number_in(observed.config, "members", claims), claims));
}

// Empty if the last member can go now.
std::string obstacle_to_removal(const Observed& observed, const Resource& resource, Plan& plan) {
    const int replicas = observed.replicas();
    if (observed.count_by_ordinals(Kind::pod) > replicas)
        return fmt::format("{} is stopping", observed.member_name(replicas));
    rolling::Facts facts = observed.rolling_facts();
    // Those that go later hold up nothing, and those that stay must be there.
    std::erase_if(facts.members, [&](const rolling::Member& member) {
        return !member.ready && !member.leads &&
               observed.ordinal_of(Kind::pod, member.name) >= resource.document.members;
    });
    for (int ordinal = 0; ordinal < resource.document.members; ++ordinal)
        facts.member(observed.member_name(ordinal));
    facts.member(observed.member_name(replicas - 1)).need = rolling::Need::removal;
    facts.expected = 0;
    const rolling::Step step = rolling::next_step(facts);
    if (step.action == rolling::Step::Action::remove) return {};
    if (!step.acts()) return step.text;
    plan.changes.emplace_back(Call{step.member, rolling::request_for(step)});
    return fmt::format("{} is switching over", step.member);
}

}  // namespace

int plan_replicas(const Observed& observed, const Resource& resource, Plan& plan) {
    const int wanted = resource.document.members;
    const int replicas = observed.replicas();
    const std::vector<const JsonObject*> pods = observed.all(Kind::pod);
    if (resource.hibernated) {
        if (!pods.empty()) plan.wait("Hibernating", "The members are stopping.");
        return 0;
    }
    if (observed.config.empty() &&
        std::ranges::none_of(pods, [](const JsonObject* pod) { return is_scheduled(*pod); }))
        return wanted;
    if (replicas == 0)
        return std::max({wanted, former_members(observed), observed.count_by_ordinals(Kind::pod)});
    if (replicas <= wanted) {
        if (observed.count_by_ordinals(Kind::pod) > wanted)
            plan.wait("ScalingDown", "A removed member is stopping.");
        return wanted;
    }
    const std::string obstacle = obstacle_to_removal(observed, resource, plan);
    plan.wait("ScalingDown", fmt::format("{} is to be removed{}{}.", observed.member_name(replicas - 1),
                                         obstacle.empty() ? "" : ", but ", obstacle));
    return obstacle.empty() ? replicas - 1 : replicas;
}

// The leader keeps WAL for a member that is gone, and misses it, for member_slots_ttl. So that time is 0
// while a removed member stops, and whenever somebody is missed although all that should be there are.
void count_members(const Observed& observed, int replicas, JsonObject& config) {
    if (replicas == 0) return;
    config["members"] = replicas;
    const bool whole = std::cmp_equal(observed.cluster.members.size(), replicas) &&
                       observed.count_by_ordinals(Kind::pod) == replicas;
    const bool misses = whole && observed.problems && number_in(observed.config, "members") == replicas &&
                        std::ranges::count(*observed.problems, to_string(health::Kind::member_gone),
                                           &api::ClusterProblem::kind) > 0;
    const bool forgets = misses || observed.count_by_ordinals(Kind::pod) > replicas;
    if (forgets == config.contains(kFormerSlotsTtl)) return;
    if (forgets) {
        const Json former = config.contains(kSlotsTtl) ? config[kSlotsTtl] : Json(false);
        merge_patch(config, {{kFormerSlotsTtl, former}, {kSlotsTtl, 0}});
    } else {
        const Json former = config[kFormerSlotsTtl];
        merge_patch(config, {{kFormerSlotsTtl, nullptr}, {kSlotsTtl, former == false ? Json() : former}});
    }
}

}  // namespace pgherd::kube_operator
