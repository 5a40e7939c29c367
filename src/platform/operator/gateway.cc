#include "platform/operator/gateway.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/care_mark.h"
#include "platform/kubernetes/objects.h"
#include "platform/kubernetes/pod.h"
#include "platform/operator/ownership.h"
#include "platform/operator/pod_template.h"

namespace pgherd::kube_operator {
namespace {

bool has_gateway_objects(const Observed& observed) {
    return std::ranges::any_of(gateway_ids(observed.name), [&](const auto& id) {
        return !observed.find_own(id.first, id.second).empty();
    });
}

// A steward lists all its duties, also those that it has no work for.
bool lists_duty(const Answers& answers, std::string_view duty) {
    return !answers.steward.duty(duty).name.empty();
}

// A member of a release without the gateway; empty if none is known.
std::string member_without_gateway(const Observed& observed) {
    for (const auto& [name, answers] : observed.answers)
        if (lists_duty(answers, "accounts") && !lists_duty(answers, "gateway")) return name;
    return {};
}

std::set<std::string> images_with_gateway(const Observed& observed) {
    std::set<std::string> images;
    for (const auto& [name, answers] : observed.answers)
        if (lists_duty(answers, "gateway")) images.insert(image_of(observed.find(Kind::pod, name)));
    return images;
}

// A member that is down is judged by its image.
bool all_members_support_gateway(const Observed& observed) {
    const std::set<std::string> images = images_with_gateway(observed);
    return !images.empty() && member_without_gateway(observed).empty() &&
           std::ranges::all_of(observed.all(Kind::pod),
                               [&](const JsonObject* pod) { return images.contains(image_of(*pod)); });
}

// An image that a member is running can be pulled and has the command. A new one may be misspelled.
std::string default_gateway_image(const Observed& observed, const std::string& members_image) {
    const std::set<std::string> images = images_with_gateway(observed);
    return images.empty() || images.contains(members_image) ? members_image : *images.begin();
}

JsonObject gateway_template(const Observed& observed, const Resource& resource,
                            const std::string& members_image) {
    const JsonObject& deployment = observed.gateway_deployment();
    const auto kept = parse_json_object(kubernetes::annotation_of(deployment, kPodTemplate));
    const bool has_clients = number_in(object_or_empty(deployment, "status"), "readyReplicas") > 0;
    if (kept && has_clients && kubernetes::annotation_of(deployment, kPodKeys) == resource.gateway_pod_keys)
        return *kept;
    kubernetes::Shape shape = resource.shape;
    if (shape.gateway.image.empty()) shape.gateway.image = default_gateway_image(observed, members_image);
    choose_certificate(observed, shape);
    return kubernetes::gateway_pod(shape, resource.gateway_grace_period);
}

bool is_rolled_out(const JsonObject& deployment) {
    const JsonObject& status = object_or_empty(deployment, "status");
    const std::int64_t wanted = number_in(object_or_empty(deployment, "spec"), "replicas");
    return is_seen_by_controller(deployment) && number_in(status, "replicas") == wanted &&
           number_in(status, "updatedReplicas") == wanted;
}

}  // namespace

std::set<std::pair<Kind, std::string>> gateway_ids(const std::string& cluster) {
    const std::string name = kubernetes::gateway_name(cluster);
    return {{Kind::secret, kubernetes::gateway_secret_name(cluster)},
            {Kind::service, name},
            {Kind::disruption_budget, name},
            {Kind::deployment, name}};
}

// Without the key in the spec, the objects record that a cluster was created with a gateway, until its
// configuration does. No gateway is begun without the right to Deployments, which the RBAC rules of earlier
// releases lack.
GatewayState gateway_state(const Observed& observed, const Resource& resource) {
    const bool enabled = flag_in(kubernetes::section_at(observed.config, {"pgherd", "gateway"}), "enabled");
    const bool may_begin = observed.may_read(Kind::deployment);
    const bool begun = (may_begin && observed.config.empty()) || has_gateway_objects(observed);
    const bool wanted = resource.names_gateway
                            ? resource.document.care.gateway.enabled
                            : enabled || (begun && member_without_gateway(observed).empty());
    const bool configured = wanted && (enabled || (may_begin && all_members_support_gateway(observed)));
    return {.wanted = wanted, .runs = configured || (wanted && begun), .configured = configured};
}

std::vector<JsonObject> wanted_gateway_objects(const Observed& observed, const Resource& resource,
                                               const std::string& members_image) {
    kubernetes::Shape shape = resource.shape;
    if (resource.hibernated) shape.gateway.replicas = 0;
    const JsonObject pod = gateway_template(observed, resource, members_image);
    std::vector<JsonObject> objects = kubernetes::gateway_objects(shape, pod);
    merge_patch(kubernetes::make_section(objects.back(), {"metadata", "annotations"}),
                {{kPodTemplate, to_text(pod)}, {kPodKeys, resource.gateway_pod_keys}});
    for (JsonObject& object : objects) make_own(object, observed.resource);
    return objects;
}

std::optional<Finding> foreign_gateway_object(const Observed& observed) {
    for (const auto& [kind, name] : gateway_ids(observed.name))
        if (!observed.find(kind, name).empty() && observed.find_own(kind, name).empty())
            return Finding{"NameTaken",
                           fmt::format("The {} {} already exists and does not belong to this cluster. Rename "
                                       "it, or set `gateway: {{enabled: false}}`.",
                                       to_string(kind), name)};
    return std::nullopt;
}

void plan_gateway_removal(const Observed& observed, Plan& plan) {
    for (const auto& [kind, name] : gateway_ids(observed.name))
        if (const JsonObject& object = observed.find_own(kind, name); !object.empty()) {
            plan.remove(kind, object);
            plan.wait("Applying", fmt::format("The {} {} is being deleted.", to_string(kind), name));
        }
}

void report_gateway_rights(const Observed& observed, const Resource& resource, Plan& plan) {
    if (observed.may_read(Kind::deployment)) return;
    Finding missing = missing_rights(Kind::deployment);
    if (gateway_state(observed, resource).wanted)
        plan.obstacles.push_back(std::move(missing));
    else if (!resource.names_gateway)
        plan.warnings.push_back(fmt::format(
            "The cluster has no gateway. {} Then set `gateway: {{}}` to add one.", missing.message));
}

void wait_for_gateway(const Observed& observed, const GatewayState& state, Plan& plan) {
    if (!state.wanted || observed.config.empty() || !observed.may_read(Kind::deployment)) return;
    if (const std::string older = member_without_gateway(observed); !older.empty())
        return plan.wait(
            "GatewayUnsupported",
            fmt::format("{} runs a release of pgherd without the gateway. Set `image` to a newer "
                        "one, or set `gateway: {{enabled: false}}`.",
                        older));
    if (!state.configured)
        return plan.wait("Configuring", "The gateway is waiting until all members are known to support it.");
    if (const std::string leader = observed.leader();
        !leader.empty() &&
        observed.answers_of(leader).steward.duty("pooler_login").mark != care_mark(observed.config))
        return plan.wait("Configuring", fmt::format("{} has not created the gateway's login yet.", leader));
    if (!is_rolled_out(observed.gateway_deployment()))
        plan.wait("GatewayUpdating", "Not all of the gateway's pods are up to date yet.");
}

}  // namespace pgherd::kube_operator
