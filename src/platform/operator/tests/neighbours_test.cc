// A cluster among the objects of other applications, whose names it may need.
#include "example.h"
#include "platform/operator/status.h"
#include "platform/operator/trust.h"

namespace pgherd::kube_operator {
namespace {

constexpr const char* kBackups =
    "backup: {repositories: {r: {bucket: b, endpoint: e, accessKeySecretRef: &k {name: s3, key: k}, "
    "secretKeySecretRef: *k}}}";

void put_certificate(Example& cluster, const Texts& keys = {"tls.crt", "tls.key", "ca.crt"}) {
    for (const std::string& key : keys) cluster.put_secret("shop-tls", key, "GIVEN");
}

TEST(Neighbours, ACertificateThatTheSpecDoesNotNameChangesNothing) {
    Example cluster("users: {app: {}}");
    put_certificate(cluster);
    cluster.step();
    cluster.config = yaml("ttl: 8");
    cluster.run("shop-0");
    cluster.settle();
    EXPECT_FALSE(to_text(cluster.pod_template()).contains("shop-tls"));
    EXPECT_EQ(cluster.secret("shop-app", "ca.crt"), "CA");
    cluster.objects.erase({Kind::stateful_set, "shop"});
    cluster.objects.erase({Kind::role, "shop"});
    cluster.settle();
    EXPECT_FALSE(to_text(cluster.pod_template()).contains("shop-tls")) << "the resource was applied again";
}

TEST(Neighbours, AnOlderClusterKeepsTheCertificateThatItReliesOn) {
    Example cluster = Example::rendered("ttl: 8");
    put_certificate(cluster);
    cluster.change("podLabels: {a: b}");
    cluster.settle();
    cluster.objects.erase({Kind::secret, "shop-tls"});
    cluster.settle();
    put_certificate(cluster);
    cluster.settle();
    EXPECT_EQ(tls_secret_of(cluster.pod_template()), "shop-tls");
    EXPECT_EQ(cluster.secret("shop-app", "ca.crt"), "GIVEN");
}

TEST(Neighbours, AnOlderClusterStopsMountingACertificateThatAppearsLater) {
    for (const bool before_first_pass : {false, true}) {
        Example cluster = Example::rendered("ttl: 8");
        if (before_first_pass) put_certificate(cluster, {"tls.crt", "tls.key"});
        cluster.settle();
        EXPECT_EQ(mounts_unnamed_certificate(cluster.pod_template()), !before_first_pass);
        put_certificate(cluster);
        cluster.settle();
        EXPECT_EQ(tls_secret_of(cluster.pod_template()), "");
        EXPECT_EQ(cluster.secret("shop-app", "ca.crt"), "CA");
    }
}

TEST(Neighbours, TheirSecretsAreNotChanged) {
    const std::vector<std::pair<std::string, std::map<std::string, std::string>>> cases{
        {"shop-app", {{"password", "theirs"}}},
        {"shop-app", {{"username", "somebody else"}}},
        {"shop-app", {{"username", "app"}, {"password", "theirs"}, {"host", "shop-rw"}}},
        {"shop-backup", {{"RESTIC_PASSWORD", "theirs"}}}};
    for (const auto& [name, values] : cases) {
        Example cluster = Example::running();
        cluster.put_secret("s3", "k", "v");
        for (const auto& [key, value] : values) cluster.put_secret(name, key, value);
        const JsonObject before = cluster.find(Kind::secret, name);
        cluster.change("users: {app: {}}");
        cluster.change(kBackups);
        cluster.settle();
        EXPECT_EQ(reason_of(reconcile(cluster)), "SecretUnusable") << to_text(before);
        EXPECT_EQ(cluster.find(Kind::secret, name), before);
        EXPECT_FALSE(scram_accepts(cluster.verifier("app"), "theirs"));
    }
}

TEST(Neighbours, TheirValuesStayInASecretThatTheClusterShares) {
    Example made = Example::running("users: {app: {}}");
    const JsonObject keys = object_or_empty(made.find(Kind::secret, "shop-app"), "data");
    for (const auto& [key, value] : keys) {
        if (key == "username") continue;  // it would be another user's Secret
        SCOPED_TRACE(std::string_view(key));
        Example cluster = Example::running();
        cluster.put_secret("shop-app", "chosen", "first");
        cluster.put_secret("shop-app", key, "theirs");
        cluster.change("users: {app: {passwordSecretRef: {name: shop-app, key: chosen}}}");
        cluster.settle();
        cluster.put_secret("shop-app", "chosen", "second");
        cluster.settle();
        EXPECT_EQ(cluster.secret("shop-app", key), "theirs");
        EXPECT_TRUE(scram_accepts(cluster.verifier("app"), "second"));
        EXPECT_TRUE(cluster.secret("shop-app", key == "uri" ? "jdbc-uri" : "uri").contains("second"));
        const Plan plan = reconcile(cluster);
        EXPECT_EQ(reason_of(plan), "");
        EXPECT_TRUE(join(plan.warnings, " ").contains(fmt::format(": {}.", std::string_view(key))));
    }
}

TEST(Neighbours, TheirPasswordStaysWhenTheSpecHasTheHashOfAnother) {
    Example cluster = Example::running();
    cluster.put_secret("shop-app", "username", "app");
    cluster.put_secret("shop-app", "password", "theirs");
    cluster.change(fmt::format("users: {{app: {{password: '{}'}}}}", *scram_verifier("another", "salt")));
    cluster.settle();
    EXPECT_EQ(cluster.secret("shop-app", "password"), "theirs");
    EXPECT_EQ(reason_of(reconcile(cluster)), "");
}

// All that the operator makes for a cluster with a user, backups and a gateway.
std::vector<ObjectId> objects_of_the_operator() {
    Example cluster = Example::running("users: {app: {}}");
    cluster.put_secret("s3", "k", "v");
    cluster.change(kBackups);
    cluster.settle();
    std::vector<ObjectId> ids;
    for (const auto& [id, object] : cluster.objects)
        if (!kubernetes::label_of(object, kubernetes::kClusterLabel).empty()) ids.push_back(id);
    return ids;
}

TEST(Neighbours, NoObjectOfTheirsIsOverwrittenOrDeletedAndTheStatusNamesIt) {
    const std::vector<ObjectId> ids = objects_of_the_operator();
    ASSERT_GE(ids.size(), 17U);
    for (const auto& [kind, name] : ids)
        for (const std::string_view start : {"new", "running", "plain manifests"}) {
            SCOPED_TRACE(fmt::format("{} {}, {}", to_string(kind), name, start));
            Example cluster = start == "new"       ? Example()
                              : start == "running" ? Example::running("deletionPolicy: Delete")
                                                   : Example::rendered("ttl: 8");
            JsonObject theirs = kubernetes::new_object(kind, name);
            theirs["data"] = JsonObject{{"theirs", base64_encode("value")}};
            cluster.objects[{kind, name}] = theirs;
            cluster.put_secret("s3", "k", "v");
            cluster.change("{users: {app: {}}, gateway: {}, deletionPolicy: Delete}");
            cluster.change(kBackups);
            cluster.settle();
            const JsonObject status{{"status", cluster_status(cluster, reconcile(cluster), std::nullopt)}};
            const std::string told = text_in(kubernetes::condition_of(status, "Synced"), "message");
            EXPECT_TRUE(told.contains(fmt::format("{} {} already exists", to_string(kind), name))) << told;
            cluster.change("{users: {app: {absent: true}}, gateway: {enabled: false}, backup: null}");
            cluster.settle();
            make_section(cluster.resource, {"metadata"})["deletionTimestamp"] = "now";
            cluster.settle();
            EXPECT_EQ(cluster.find(kind, name), theirs);
        }
}

TEST(Neighbours, NoClusterIsCreatedWhileOneOfTheirObjectsIsInTheWay) {
    for (const auto& [kind, name] : std::vector<ObjectId>{{Kind::service_account, "shop"},
                                                          {Kind::service, "shop-primary"},
                                                          {Kind::config_map, "shop-config"},
                                                          {Kind::config_map, "shop-sync"},
                                                          {Kind::secret, "shop-passwords"}}) {
        Example cluster;
        cluster.object(kind, name);
        const Plan plan = reconcile(cluster);
        EXPECT_EQ(reason_of(plan), kind == Kind::secret ? "SecretUnusable" : "NameTaken") << name;
        EXPECT_EQ(changes_of(plan), Texts{}) << name;
    }
}

TEST(Neighbours, TheirServiceOrBudgetHoldsUpNothingElseOfARunningCluster) {
    Example cluster = Example::running();
    cluster.objects[{Kind::disruption_budget, "shop"}] =
        kubernetes::new_object(Kind::disruption_budget, "shop");
    cluster.objects[{Kind::service, "shop-pooler"}] = kubernetes::new_object(Kind::service, "shop-pooler");
    cluster.change("parameters: {work_mem: 8MB}");
    const Plan plan = reconcile(cluster);
    EXPECT_EQ(reason_of(plan), "NameTaken");
    EXPECT_EQ(changes_of(plan), (Texts{"PATCH config at shop-0", "apply ConfigMap shop-settings"}));
}

TEST(Neighbours, TheirConfigMapsOutliveTheCluster) {
    Example cluster = Example::running("deletionPolicy: Delete");
    cluster.initialize();
    merge_patch(cluster.object(Kind::config_map, "shop-config"),
                yaml("{data: {a: b}, metadata: {annotations: {pgherd.dev/records: x}}}"));
    merge_patch(cluster.object(Kind::config_map, "shop-pages"),
                yaml("{data: {a: b}, metadata: {labels: {cluster-name: shop}}}"));
    make_section(cluster.resource, {"metadata"})["deletionTimestamp"] = "now";
    cluster.settle();
    EXPECT_FALSE(cluster.is_initialized());
    for (const char* name : {"shop-config", "shop-pages"})
        EXPECT_TRUE(cluster.find(Kind::config_map, name).contains("data")) << name;
}

}  // namespace
}  // namespace pgherd::kube_operator
