// Random changes to a cluster whose members run, with passes that are cut short at random. tests/kube does
// the same with a real API server and a real process, but without members. $HISTORIES says how many.
#include <cstdlib>
#include <random>

#include "example.h"

namespace pgherd::kube_operator {
namespace {

constexpr int kChanges = 6;

std::string random_change(std::mt19937& random) {
    const auto number = 1 + random() % 5;
    switch (random() % 9) {
        case 0:
        case 1: return fmt::format("members: {}", number);
        case 2: return fmt::format("hibernated: {}", number > 3);
        case 3: return fmt::format("parameters: {{work_mem: {}MB}}", number);
        case 4: return fmt::format("resources: {{limits: {{memory: {}Gi}}}}", number);
        case 5: return fmt::format("storage: {{size: {}Gi}}", number + 1);
        case 6: return fmt::format("databases: {{d{}: {{}}}}", number);
        case 7: return fmt::format("gateway: {{enabled: {}, replicas: {}}}", number > 2, number);
        default: return fmt::format("services: {{primary: {{labels: {{n: v{}}}}}}}", number);
    }
}

class Life {
  public:
    explicit Life(std::string primary) : primary_(std::move(primary)) { cluster.run(primary_); }

    // Carries out at most so many changes. Gives whether there were any.
    bool pass(std::size_t most = 100) {
        const Plan plan = reconcile(cluster);
        for (std::size_t at = 0; at < std::min(most, plan.changes.size()); ++at) {
            cluster.carry_out(plan.changes[at]);
            if (const auto* call = std::get_if<Call>(&plan.changes[at]);
                call && call->request.path == "switchover")
                primary_ = text_in(parse_json_object(call->request.body).value(), "candidate");
        }
        const int replicas = cluster.replicas();
        EXPECT_TRUE(replicas == 0 || cluster.ordinal_of(Kind::pod, primary_) < replicas)
            << primary_ << " has the last commits";
        if (!cluster.stateful_set().empty()) follow_stateful_set();
        return !plan.changes.empty() || !plan.pending.empty();
    }

    void finish() {
        int passes = 0;
        while (pass()) ASSERT_LT(++passes, 30) << reason_of(reconcile(cluster));
    }

    std::vector<JsonObject> owned_objects() const {
        std::vector<JsonObject> owned;
        for (const auto& [id, object] : cluster.objects)
            if (id.first != Kind::pod && id.first != Kind::secret &&
                object_or_empty(object, "metadata").contains("ownerReferences"))
                owned.push_back(object);
        return owned;
    }

    Example cluster = Example::running();

  private:
    // Pods that stay keep their annotations.
    void follow_stateful_set() {
        const auto before = cluster.objects;
        cluster.run(primary_);
        for (auto& [id, object] : cluster.objects)
            if (const auto old = before.find(id); id.first == Kind::pod && old != before.end())
                object["metadata"].as_object()["annotations"] =
                    section_at(old->second, {"metadata", "annotations"});
    }

    std::string primary_;
};

TEST(Histories, EndWithTheSameObjectsWhereverPassesAreCutShort) {
    const char* asked = std::getenv("HISTORIES");
    const std::int64_t histories = parse_int(asked ? asked : "").value_or(25);
    for (unsigned seed = 1; seed <= histories && !HasFailure(); ++seed) {
        SCOPED_TRACE(fmt::format("seed {}", seed));
        std::mt19937 random(seed);
        const std::string primary = fmt::format("shop-{}", random() % 3);
        Life undisturbed(primary);
        Life killed(primary);
        for (int step = 0; step <= kChanges; ++step) {
            const std::string change = step < kChanges ? random_change(random) : "hibernated: false";
            undisturbed.cluster.change(change);
            undisturbed.finish();
            killed.cluster.change(change);
            for (auto passes = random() % 4; passes > 0; --passes) killed.pass(random() % 6);
        }
        killed.finish();
        EXPECT_EQ(killed.owned_objects(), undisturbed.owned_objects());
        EXPECT_EQ(killed.cluster.config, undisturbed.cluster.config);
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
