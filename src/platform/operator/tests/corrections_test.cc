// One wrong or missing thing holds up only what depends on it.
#include <algorithm>

#include "example.h"
#include "platform/operator/workload.h"

namespace pgherd::kube_operator {
namespace {

void bind_claims(Example& cluster) {
    for (auto& [id, object] : cluster.objects)
        if (id.first == Kind::claim)
            merge_patch(object, yaml("status: {phase: Bound, capacity: {storage: 2Gi}}"));
}

// As carried out by an API server that refuses every write to objects of this kind.
void settle_without(Example& cluster, Kind refused) {
    for (int passes = 0; passes < 4; ++passes)
        for (const Change& change : reconcile(cluster).changes) {
            const auto* write = std::get_if<Write>(&change);
            if (!write || write->kind != refused)
                cluster.carry_out(change);
            else if (write->essential)
                break;
        }
}

TEST(Corrections, AMissingSecretHoldsUpOnlyItsUser) {
    Example cluster = Example::running();
    cluster.put_secret("old", "password", "in use");
    cluster.change("users: {old: {passwordSecretRef: {name: old, key: password}}}");
    cluster.settle();
    cluster.objects.erase({Kind::secret, "old"});
    cluster.change("{members: 4, users: {new: {}}}");
    cluster.settle();
    EXPECT_EQ(reason_of(reconcile(cluster)), "SecretUnusable");
    EXPECT_EQ(cluster.replicas(), 4);
    EXPECT_TRUE(scram_accepts(cluster.verifier("old"), "in use"));
    EXPECT_TRUE(scram_accepts(cluster.verifier("new"), cluster.secret("shop-new", "password")));
}

TEST(Corrections, BackupsStayAsTheyAreUntilTheirNewSecretExists) {
    const auto use = [](Example& cluster, const char* secret) {
        cluster.change(
            fmt::format("backup: {{repositories: {{r: {{bucket: b, endpoint: e, accessKeySecretRef: "
                        "&k {{name: {}, key: k}}, secretKeySecretRef: *k}}}}}}",
                        secret));
        cluster.settle();
    };
    Example cluster = Example::running();
    cluster.put_secret("first", "k", "v");
    use(cluster, "first");
    cluster.change("parameters: {work_mem: 8MB}");
    use(cluster, "second");
    EXPECT_EQ(reason_of(reconcile(cluster)), "SecretUnusable");
    EXPECT_TRUE(to_text(cluster.config).contains("copy_first_k"));
    EXPECT_TRUE(to_text(cluster.config).contains("8MB"));
    EXPECT_EQ(cluster.secret("shop-backup", "copy_first_k"), "v");
    cluster.put_secret("second", "k", "v");
    cluster.settle();
    EXPECT_TRUE(to_text(cluster.config).contains("copy_second_k"));

    Example fresh;
    use(fresh, "first");
    EXPECT_TRUE(fresh.objects.empty()) << "a new cluster may need the backups for its data";
}

TEST(Corrections, ServicesAndVolumesAreKeptUpWhileTheSpecIsRefused) {
    for (const char* mistake : {"backup: {full: daily}", "postgres: 17", "tls: {secretName: none}"}) {
        Example cluster = Example::running("members: 1");
        bind_claims(cluster);
        cluster.objects.erase({Kind::service, "shop-primary"});
        cluster.objects.erase({Kind::service, "shop-gateway"});
        cluster.change(mistake);
        cluster.change("{storage: {size: 5Gi}, image: other}");
        EXPECT_EQ(changes_of(cluster.step()),
                  (Texts{"apply Service shop-gateway", "apply Service shop-primary",
                         "patch PersistentVolumeClaim data-shop-0"}))
            << mistake;
    }
}

TEST(Corrections, WhatAQuotaRefusesHoldsUpNoOtherChange) {
    for (const Kind refused : {Kind::service, Kind::secret, Kind::deployment, Kind::claim}) {
        SCOPED_TRACE(to_string(refused));
        Example cluster = Example::running();
        bind_claims(cluster);
        cluster.change(
            "{services: {primary: {type: LoadBalancer}}, users: {app: {}}, gateway: {replicas: 3}, "
            "storage: {size: 5Gi}, parameters: {work_mem: 8MB}}");
        cluster.answers["shop-2"].status.pending_restart_reason["max_connections"] = {"100", "200"};
        settle_without(cluster, refused);
        EXPECT_TRUE(to_text(cluster.config).contains("8MB"));
        EXPECT_EQ(cluster.restarts.size(), 1U);
        EXPECT_EQ(cluster.verifier("app").empty(), refused == Kind::secret) << "no password without a Secret";
    }
}

TEST(Corrections, WhatAdmissionHasChangedIsAccepted) {
    Example cluster = Example::running();
    cluster.change("image: next");
    const auto pass = [&] {
        const Plan plan = cluster.step();
        for (const Change& change : plan.changes) {
            const auto* write = std::get_if<Write>(&change);
            if (!write || write->verb != Write::Verb::apply || write->kind != Kind::stateful_set) continue;
            JsonObject& stored = cluster.object(Kind::stateful_set, "shop");
            stored.at("spec").at("template").at("spec").at("containers").at(0).at("image") = "mirror/next";
            stored.at("spec").at("volumeClaimTemplates").at(0).at("spec").at("resources").at("requests") =
                yaml("storage: 10Gi");
            cluster.admitted[{Kind::stateful_set, "shop"}] = admission_mark(write->body, stored);
        }
        return reason_of(plan) + ": " + join(changes_of(plan), ", ");
    };
    EXPECT_EQ(pass(), "Applying: apply Role shop, apply StatefulSet shop");
    EXPECT_EQ(pass(), ": ");
    cluster.admitted.clear();
    EXPECT_EQ(pass(), ": apply StatefulSet shop") << "the operator was restarted";
    make_section(cluster.object(Kind::stateful_set, "shop"), {"spec", "updateStrategy"})["type"] = "Other";
    EXPECT_EQ(pass(), ": apply StatefulSet shop") << "somebody has edited it";
}

}  // namespace
}  // namespace pgherd::kube_operator
