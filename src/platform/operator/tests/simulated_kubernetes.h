// An Example with the other actors around it: the StatefulSet's controller, a provisioner of volumes, the
// rolling update of the primary's pod, and an API server that refuses changes to immutable fields.
//
// It is as hostile as can be: only the pods and claims that one spec gives will work.
#pragma once

#include <set>

#include "cluster/rolling/planner.h"
#include "example.h"
#include "lib/base/hash.h"
#include "platform/operator/status.h"

namespace pgherd::kube_operator {

// What happens to a pod of another spec.
enum class Harm : std::uint8_t { never_starts, never_ready };

class SimulatedKubernetes {
  public:
    explicit SimulatedKubernetes(const JsonObject& right_spec) {
        cluster.put_secret("mine", "key", "a value that the user has chosen");
        cluster.resource["spec"] = right_spec;
        Example right = cluster;
        right.step();
        right_ = object_or_empty(right.stateful_set(), "spec");
        right_gateway_ = template_of(right.gateway_deployment());
    }

    // Goes on until nothing changes any more.
    void apply(const JsonObject& spec) {
        cluster.resource["spec"] = spec;
        cluster.change("{}");
        for (int passes = 0; passes < 40; ++passes) {
            const auto before = std::tuple(cluster.objects, cluster.config, leader_);
            pass();
            if (before == std::tie(cluster.objects, cluster.config, leader_)) return;
        }
        ADD_FAILURE() << "it goes on with " << join(changes_of(reconcile(cluster)), ", ");
    }

    std::string told(std::string_view condition) const {
        const JsonObject& found = kubernetes::condition_of(cluster.resource, condition);
        return text_in(found, "status") == "True" ? "" : text_in(found, "message");
    }

    Example cluster;
    Harm harm = Harm::never_starts;
    int switchovers = 0;

  private:
    void pass() {
        const Plan plan = reconcile(cluster);
        std::optional<Finding> failure;
        for (const Change& change : plan.changes)
            if (!is_refused(change)) {
                carry_out(change);
            } else {
                failure = Finding{"ApplyFailed", "loadBalancerClass may not change once set"};
            }
        if (!cluster.stateful_set().empty()) {
            run_controllers();
            roll_out();
        }
        if (const JsonObject& gateway = cluster.gateway_deployment();
            !gateway.empty() && template_of(gateway) != right_gateway_)
            make_section(cluster.object(Kind::deployment, "shop-gateway"), {"status"})["readyReplicas"] = 0;
        cluster.resource["status"] = cluster_status(cluster, plan, failure);
    }

    bool is_refused(const Change& change) const {
        const auto* write = std::get_if<Write>(&change);
        if (!write || write->verb != Write::Verb::apply || write->kind != Kind::service) return false;
        const JsonObject& seen = object_or_empty(cluster.find(Kind::service, write->name), "spec");
        const JsonObject& wanted = object_or_empty(write->body, "spec");
        return text_in(seen, "type") == "LoadBalancer" && text_in(wanted, "type") == "LoadBalancer" &&
               text_in(seen, "loadBalancerClass") != text_in(wanted, "loadBalancerClass");
    }

    void carry_out(const Change& change) {
        cluster.carry_out(change);
        if (const auto* call = std::get_if<Call>(&change); call && call->request.path == "switchover")
            switch_over(text_in(parse_json_object(call->request.body).value(), "candidate"));
    }

    void switch_over(std::string successor) {
        leader_ = std::move(successor);
        ++switchovers;
    }

    // Gives whether the claim has a volume.
    bool make_claim(const std::string& name, const JsonObject& model) {
        if (cluster.find(Kind::claim, name).empty()) {
            JsonObject& claim = cluster.object(Kind::claim, name);
            merge_patch(claim, model);
            make_section(claim, {"metadata"})["name"] = name;
            claim["status"] = yaml("phase: Pending");
            if (std::ranges::any_of(list_in(right_, "volumeClaimTemplates"),
                                    [&](const Json& one) { return one.at("spec") == model.at("spec"); }))
                claim["status"] = JsonObject{
                    {"phase", "Bound"}, {"capacity", section_at(model, {"spec", "resources", "requests"})}};
        }
        return text_in(object_or_empty(cluster.find(Kind::claim, name), "status"), "phase") == "Bound";
    }

    void make_pod(const std::string& member, const std::string& revision) {
        JsonObject& pod = cluster.object(Kind::pod, member);
        merge_patch(pod, cluster.pod_template());
        make_section(pod, {"metadata", "labels"})["controller-revision-hash"] = revision;
        bool bound = true;
        for (const Json& model :
             list_in(object_or_empty(cluster.stateful_set(), "spec"), "volumeClaimTemplates")) {
            const std::string volume = kubernetes::name_of(model.as_object());
            const std::string claim = fmt::format("{}-{}", volume, member);
            bound = make_claim(claim, model.as_object()) && bound;
            pod.at("spec").at("volumes").as_array().push_back(
                JsonObject{{"name", volume}, {"persistentVolumeClaim", JsonObject{{"claimName", claim}}}});
        }
        const bool is_right = cluster.pod_template() == object_or_empty(right_, "template");
        if (!bound || (!is_right && harm == Harm::never_starts)) return;
        merge_patch(pod, yaml("{spec: {nodeName: n}, status: {containerStatuses: "
                              "[{name: postgresql, ready: true, state: {running: {}}}]}}"));
        if (is_right) merge_patch(pod, yaml("status: {conditions: [{type: Ready, status: 'True'}]}"));
    }

    void run_controllers() {
        const std::string revision = std::to_string(hash_of(to_text(cluster.pod_template())));
        make_section(cluster.object(Kind::stateful_set, "shop"), {"status"})["updateRevision"] = revision;
        std::erase_if(cluster.objects, [&](const auto& entry) {
            return entry.first.first == Kind::pod &&
                   cluster.ordinal_of(Kind::pod, entry.first.second) >= cluster.replicas();
        });
        std::set<std::string> running;
        for (int ordinal = 0; ordinal < cluster.replicas(); ++ordinal) {
            const std::string member = cluster.member_name(ordinal);
            if (cluster.find(Kind::pod, member).empty()) make_pod(member, revision);
            if (is_scheduled(cluster.find(Kind::pod, member))) running.insert(member);
        }
        if (!running.contains(leader_)) leader_ = running.empty() ? "" : *running.begin();
        if (!running.empty() && cluster.config.empty()) cluster.config = yaml("ttl: 8");
        auto objects = cluster.objects;
        cluster.run(leader_);
        for (const std::string& member : running) {
            const JsonObject& told = cluster.find(Kind::pod, member);
            JsonObject& metadata = make_section(objects[{Kind::pod, member}], {"metadata"});
            make_section(metadata, {"labels"})["role"] = kubernetes::label_of(told, "role");
            make_section(metadata, {"annotations"})["status"] = kubernetes::annotation_of(told, "status");
        }
        cluster.objects = std::move(objects);
        std::erase_if(cluster.answers, [&](const auto& entry) { return !running.contains(entry.first); });
        std::erase_if(cluster.cluster.members, [&](const auto& one) { return !running.contains(one.name); });
    }

    // It waits for every pod that is not ready, its own included.
    void roll_out() {
        if (leader_.empty()) return;
        rolling::Facts facts = cluster.rolling_facts();
        for (const JsonObject* pod : cluster.all(Kind::pod)) {
            rolling::Member& member = facts.member(kubernetes::name_of(*pod));
            member.ready = member.ready && is_ready(*pod);
            if (is_outdated(*pod, cluster.stateful_set())) member.need = rolling::Need::replacement;
        }
        const rolling::Step step = rolling::next_step(facts);
        if (step.action == rolling::Step::Action::replace) cluster.objects.erase({Kind::pod, step.member});
        if (step.action == rolling::Step::Action::switchover) switch_over(step.successor);
        run_controllers();
    }

    JsonObject right_;          // the spec of the StatefulSet that works
    JsonObject right_gateway_;  // the template of the gateway's pods that work
    std::string leader_;
};

}  // namespace pgherd::kube_operator
