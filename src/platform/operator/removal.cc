#include "platform/operator/removal.h"

#include <algorithm>

#include "platform/operator/ownership.h"

namespace pgherd::kube_operator {
namespace {

constexpr const char* kFinalizer = "pgherd.dev/delete-data";

const JsonArray& finalizers_of(const JsonObject& resource) {
    return list_in(object_or_empty(resource, "metadata"), "finalizers");
}

bool has_finalizer(const JsonObject& resource) {
    return std::ranges::count(finalizers_of(resource), Json(kFinalizer)) > 0;
}

}  // namespace

void plan_finalizer(const Observed& observed, bool wanted, Plan& plan) {
    if (wanted == has_finalizer(observed.resource)) return;
    JsonArray finalizers;
    for (const Json& other : finalizers_of(observed.resource))
        if (other != kFinalizer) finalizers.push_back(other);
    if (wanted) finalizers.emplace_back(kFinalizer);
    plan.patch(Kind::cluster, observed.resource,
               {{"metadata", JsonObject{{"finalizers", std::move(finalizers)}}}});
}

Plan plan_removal(const Observed& observed) {
    Plan plan;
    if (!has_finalizer(observed.resource)) return plan;
    // The policy may have changed while the operator was away.
    if (text_in(object_or_empty(observed.resource, "spec"), "deletionPolicy") == "Delete") {
        if (!observed.may_read(Kind::claim)) return {.pending = {missing_rights(Kind::claim)}};
        const JsonObject& stateful_set = observed.find_own(Kind::stateful_set, observed.name);
        if (!stateful_set.empty()) plan.remove(Kind::stateful_set, stateful_set);
        if (stateful_set.empty())
            for (const JsonObject* pod : observed.all(Kind::pod)) plan.remove(Kind::pod, *pod);
        // Members would write their records again.
        if (!stateful_set.empty() || !observed.all(Kind::pod).empty()) {
            plan.wait("Deleting", "The members are stopping.");
            return plan;
        }
        for (const JsonObject* claim : observed.all(Kind::claim)) plan.remove(Kind::claim, *claim);
        plan_record_removal(observed, plan);
        for (const JsonObject* secret : observed.all(Kind::secret))
            if (kubernetes::label_of(*secret, kubernetes::kClusterLabel) == observed.name)
                plan.remove(Kind::secret, *secret);
    }
    plan_finalizer(observed, false, plan);
    return plan;
}

}  // namespace pgherd::kube_operator
