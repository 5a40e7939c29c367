#include "platform/operator/members.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "platform/operator/events.h"

namespace pgherd::kube_operator {
namespace {

constexpr const char* kSlotsTtl = "member_slots_ttl";
constexpr const char* kFormerSlotsTtl = "former_member_slots_ttl";  // false = there was none

bool is_scheduled(const JsonObject* pod) {
    return object_or_empty(*pod, "spec").contains("nodeName");
}

int count_by_ordinals(const Observed& observed, Kind kind) {
    int count = 0;
    for (const JsonObject* object : observed.all(kind))
        count = std::max(count, observed.ordinal_of(kind, kubernetes::name_of(*object)).value_or(0) + 1);
    return count;
}

int former_members(const Observed& observed) {
    if (observed.config.empty()) return 0;
    return static_cast<int>(number_in(observed.config, "members", count_by_ordinals(observed, Kind::claim)));
}

// Empty if the last member can go now.
std::string obstacle_to_removal(const Observed& observed, const Resource& resource, Plan& plan) {
    const int replicas = observed.replicas();
    if (count_by_ordinals(observed, Kind::pod) > replicas)
        return fmt::format("{} is stopping", observed.member_name(replicas));
    const std::string leader = observed.leader();
    if (leader.empty()) return "no member leads";
    const std::vector<MemberSeen> members = observed.members();
    for (int ordinal = 0; ordinal < resource.document.members; ++ordinal) {
        const auto kept = std::ranges::find(members, observed.member_name(ordinal), &MemberSeen::name);
        if (kept == members.end() || !observed.is_well(*kept))
            return fmt::format("{} stays, and is not well", observed.member_name(ordinal));
    }
    if (leader != observed.member_name(replicas - 1)) return {};
    return fmt::format(
        fmt::runtime(plan_switchover(observed, plan) ? "{} is handing over" : "nobody can take over from {}"),
        leader);
}

// The data is safe as long as another member leads. The lost claim goes last, so that it is found again if
// the pass ends in between.
void replace_lost_member(const Observed& observed, const std::string& member, Plan& plan) {
    std::vector<std::string> claims{"data-" + member, "wal-" + member};
    const auto is_lost = [&](const std::string& claim) { return observed.lost_claims.contains(claim); };
    if (std::ranges::none_of(claims, is_lost)) return;
    if (observed.leader().empty())
        return plan.wait("VolumeLost",
                         fmt::format("The node of {}'s volume is gone, and no other member leads. The "
                                     "volume stays, since it may have the last commits.",
                                     member));
    if (is_lost(claims.front())) std::ranges::reverse(claims);
    plan.changes.emplace_back(event(
        observed, "Warning", "MemberReplaced", kubernetes::uid_of(observed.find(Kind::claim, claims.back())),
        fmt::format("The node of {}'s volume is gone. The member gets a new volume, and is copied anew.",
                    member)));
    for (const std::string& name : claims)
        if (const JsonObject& claim = observed.find(Kind::claim, name); !claim.empty())
            plan.remove(Kind::claim, claim);
}

bool lacks_claim(const Observed& observed, const JsonObject& pod) {
    return std::ranges::any_of(list_in(object_or_empty(pod, "spec"), "volumes"), [&](const Json& volume) {
        const std::string claim =
            text_in(object_or_empty(volume.as_object(), "persistentVolumeClaim"), "claimName");
        return observed.ordinal_of(Kind::claim, claim) && observed.find(Kind::claim, claim).empty();
    });
}

bool has_running_container(const JsonObject& pod) {
    return std::ranges::any_of(list_in(object_or_empty(pod, "status"), "containerStatuses"),
                               [](const Json& container) {
                                   return object_or_empty(container.as_object(), "state").contains("running");
                               });
}

}  // namespace

bool plan_switchover(const Observed& observed, Plan& plan) {
    const std::vector<MemberSeen> members = observed.members();
    const bool any_synchronous = std::ranges::any_of(members, &MemberSeen::synchronous);
    const auto successor = std::ranges::find_if(members, [&](const MemberSeen& member) {
        return !member.leads() && member.may_lead && observed.is_well(member) &&
               (member.synchronous() || !any_synchronous);
    });
    if (successor == members.end() || flag_in(observed.cluster, "pause")) return false;
    const std::string leader = observed.leader();
    plan.changes.emplace_back(
        Call{leader, "POST", "switchover", {{"leader", leader}, {"candidate", successor->name}}});
    return true;
}

int plan_replicas(const Observed& observed, const Resource& resource, Plan& plan) {
    const int wanted = resource.document.members;
    const int replicas = observed.replicas();
    const std::vector<const JsonObject*> pods = observed.all(Kind::pod);
    if (resource.hibernated) {
        if (!pods.empty()) plan.wait("Hibernating", "The members are stopping.");
        return 0;
    }
    if (observed.config.empty() && std::ranges::none_of(pods, is_scheduled)) return wanted;
    if (replicas == 0)
        return std::max({wanted, former_members(observed), count_by_ordinals(observed, Kind::pod)});
    if (replicas <= wanted) {
        if (count_by_ordinals(observed, Kind::pod) > wanted)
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
    const std::vector<MemberSeen> members = observed.members();
    const bool whole =
        std::cmp_equal(members.size(), replicas) && count_by_ordinals(observed, Kind::pod) == replicas;
    const bool misses = whole && observed.problems && number_in(observed.config, "members") == replicas &&
                        !kubernetes::entry_with(*observed.problems, "kind", "member_gone").empty();
    const bool forgets = misses || count_by_ordinals(observed, Kind::pod) > replicas;
    if (forgets == config.contains(kFormerSlotsTtl)) return;
    if (forgets) {
        const Json former = config.contains(kSlotsTtl) ? config[kSlotsTtl] : Json(false);
        merge_patch(config, {{kFormerSlotsTtl, former}, {kSlotsTtl, 0}});
    } else {
        const Json former = config[kFormerSlotsTtl];
        merge_patch(config, {{kFormerSlotsTtl, nullptr}, {kSlotsTtl, former == false ? Json() : former}});
    }
}

void plan_replacements(const Observed& observed, const Resource& resource, Plan& plan) {
    const JsonObject& stateful_set = observed.stateful_set();
    if (number_in(object_or_empty(stateful_set, "status"), "observedGeneration") !=
        number_in(object_or_empty(stateful_set, "metadata"), "generation", -1))
        return;
    const std::vector<const JsonObject*> pods = observed.all(Kind::pod);
    // Then no primary's pod carries out the rolling update that would mend them.
    const bool none_ready = std::ranges::none_of(pods, [](const JsonObject* pod) { return is_ready(*pod); });
    for (const JsonObject* pod : pods) {
        if (!is_scheduled(pod)) replace_lost_member(observed, kubernetes::name_of(*pod), plan);
        // The StatefulSet makes the claims together with the pod.
        if ((!is_scheduled(pod) && lacks_claim(observed, *pod)) ||
            (none_ready && is_outdated(*pod, stateful_set) && !has_running_container(*pod)))
            plan.remove(Kind::pod, *pod);
    }
    const int members = resource.document.members;
    if (!resource.deletes_data || observed.replicas() != members || observed.leader().empty() ||
        count_by_ordinals(observed, Kind::pod) > members)
        return;
    for (const JsonObject* claim : observed.all(Kind::claim))
        if (observed.ordinal_of(Kind::claim, kubernetes::name_of(*claim)) >= members)
            plan.remove(Kind::claim, *claim);
}

}  // namespace pgherd::kube_operator
