#include "platform/operator/reconcile.h"

#include <algorithm>

#include "example.h"

namespace pgherd::kube_operator {
namespace {

TEST(Reconcile, MakesTheSecretsBeforeThePodsAndThenNothing) {
    Example cluster("{users: {app: {}}, databases: {orders: {owner: app}}}");
    const Texts changes = changes_of(cluster.step());
    EXPECT_EQ(
        Texts(changes.begin(), changes.begin() + 3),
        (Texts{"create Secret shop-passwords", "create Secret shop.gateway", "create Secret shop-app"}));
    EXPECT_EQ(changes.back(), "apply StatefulSet shop");
    EXPECT_EQ(cluster.secret("shop-app", "uri"),
              fmt::format("postgresql://app:{}@shop-primary.prod.svc:5432/orders",
                          cluster.secret("shop-app", "password")));
    EXPECT_TRUE(cluster.step().changes.empty());
}

TEST(Reconcile, KeepsPasswordsAndVerifiersWhereverAPassIsCutShort) {
    const auto changed = [] {
        Example cluster = Example::running();
        cluster.change("{users: {a: {}, b: {}}, members: 4, storage: {size: 3Gi}, deletionPolicy: Delete}");
        return cluster;
    };
    Example whole = changed();
    const Plan plan = reconcile(whole);
    whole.settle();
    for (std::size_t done = 0; done <= plan.changes.size(); ++done) {
        Example cut = changed();
        for (std::size_t at = 0; at < done; ++at) cut.carry_out(plan.changes[at]);
        const std::string seen = cut.secret("shop-a", "password");
        cut.settle();
        EXPECT_TRUE(seen.empty() || seen == cut.secret("shop-a", "password")) << done;
        EXPECT_TRUE(scram_accepts(cut.verifier("b"), cut.secret("shop-b", "password"))) << done;
        EXPECT_EQ(cut.stateful_set(), whole.stateful_set()) << done;
    }
}

TEST(Reconcile, WritesNothingForWhatTheApiServerAddsOrRewrites) {
    Example cluster = Example::running("resources: {requests: {cpu: '0.5'}}");
    JsonObject& container =
        make_section(cluster.object(Kind::stateful_set, "shop"), {"spec", "template", "spec"})["containers"]
            .at(0)
            .as_object();
    merge_patch(container,
                yaml("{resources: {requests: {cpu: 500m}}, terminationMessagePath: /dev/termination-log}"));
    EXPECT_TRUE(cluster.step().changes.empty());
    container["image"] = "by:hand";
    EXPECT_EQ(changes_of(cluster.step()), Texts{"apply StatefulSet shop"});
}

TEST(Reconcile, RemovesWhatSomebodyAddsToASelectorOrARole) {
    Example cluster = Example::running();
    make_section(cluster.object(Kind::service, "shop-primary"), {"spec", "selector"})["more"] = "x";
    make_section(cluster.object(Kind::service, "shop-pooler"), {"metadata", "labels"})["more"] = "x";
    cluster.object(Kind::role, "shop")["rules"].as_array().push_back(yaml("verbs: ['*']"));
    EXPECT_EQ(changes_of(cluster.step()), (Texts{"apply Service shop-primary", "apply Role shop"}));
}

TEST(Reconcile, ChangesNoPodForANewVersionOfTheOperator) {
    Example cluster = Example::running();
    // The former version has made another template.
    JsonObject former = cluster.pod_template();
    make_section(former, {"spec"})["terminationGracePeriodSeconds"] = 7;
    make_section(cluster.object(Kind::role, "shop"), {"metadata", "annotations"})["pgherd.dev/pod-template"] =
        to_text(former);
    cluster.images.usual = "pgherd:2";
    cluster.change("{members: 4, parameters: {work_mem: 8MB}, storage: {size: 9Gi}}");
    cluster.settle();
    EXPECT_EQ(cluster.pod_template(), former);
    cluster.change("podLabels: {team: a}");
    cluster.settle();
    EXPECT_EQ(number_in(section_at(cluster.pod_template(), {"spec"}), "terminationGracePeriodSeconds"), 180);
    EXPECT_EQ(image_of(cluster.pod_template()), "pgherd:1");
}

TEST(Reconcile, IsNotDoneUntilARotatedPasswordIsAtWork) {
    Example cluster = Example::running("users: {app: {}}");
    const api::StewardReport before = cluster.answers["shop-0"].steward;
    cluster.put_secret("mine", "password", "new one\r\n");
    cluster.change("users: {app: {passwordSecretRef: {name: mine, key: password}}}");
    EXPECT_EQ(changes_of(cluster.step()), (Texts{"patch Secret shop-app", "PATCH config at shop-0"}));
    EXPECT_TRUE(scram_accepts(cluster.verifier("app"), "new one"));
    EXPECT_TRUE(cluster.secret("shop-app", "jdbc-uri").ends_with("&password=new%20one"));
    EXPECT_EQ(reason_of(reconcile(cluster)), "");
    cluster.answers["shop-0"].steward = before;
    EXPECT_EQ(reason_of(reconcile(cluster)), "Configuring");
}

TEST(Reconcile, IsNotDoneUntilTheStewardsHaveWorkedWithTheNewConfiguration) {
    Example cluster = Example::running();
    const std::string before = cluster.answers["shop-2"].steward.duty("pooler").mark;
    cluster.change("pooler: {mode: session}");
    cluster.settle();
    cluster.report("shop-2", "pooler", fmt::format("mark: '{}'", before));
    EXPECT_EQ(reason_of(reconcile(cluster)), "Configuring");
}

TEST(Reconcile, KeepsThePodsOfARolloutRestartWhenVolumesGrow) {
    Example cluster = Example::running();
    make_section(cluster.object(Kind::stateful_set, "shop"),
                 {"spec", "template", "metadata", "annotations"})["kubectl.kubernetes.io/restartedAt"] =
        "noon";
    cluster.run("shop-0");
    const JsonObject before = cluster.pod_template();
    cluster.change("storage: {size: 3Gi}");
    cluster.settle();
    EXPECT_EQ(cluster.pod_template(), before);
}

TEST(Reconcile, PutsNoPasswordIntoTheSecretOfAnotherCluster) {
    Example cluster;
    make_section(cluster.object(Kind::secret, "shop-passwords"),
                 {"metadata", "labels"})[kubernetes::kClusterLabel] = "other";
    EXPECT_EQ(reason_of(reconcile(cluster)), "SecretUnusable");
}

TEST(Reconcile, DeletesOnlyTheSecretsThatItHasMadeForAbsentUsers) {
    Example cluster("users: {made: {}, given: {}, dropped: {}}");
    cluster.put_secret("shop-given", "username", "given");
    cluster.put_secret("shop-given", "password", "mine");
    cluster.step();
    EXPECT_EQ(cluster.secret("shop-given", "password"), "mine");
    cluster.change("users: {made: {absent: true}, given: {absent: true}, dropped: null}");
    const Texts changes = changes_of(cluster.step());
    EXPECT_EQ(std::ranges::count_if(changes, [](const std::string& text) { return text.contains("Secret"); }),
              1);
    EXPECT_EQ(changes.front(), "remove Secret shop-made");
}

TEST(Reconcile, ChangesNothingForASpecThatCannotBeCarriedOut) {
    const std::vector<std::pair<const char*, const char*>> cases{
        {"backup: {full: daily}", "InvalidSpec"},
        {"users: {a_b: {}, a-b: {}}", "InvalidSpec"},
        {"podLabels: {role: primary}", "InvalidSpec"},
        {"users: {postgres: {}}", "InvalidSpec"},
        {"postgres: 14", "InvalidSpec"},
        {"postgres: 17", "UpgradeNotAllowed"},
        {"{postgres: 17, allowUpgradeTo: 16}", "UpgradeNotAllowed"},
        {"inheritedMetadata: {labels: {cluster-name: x}}", "InvalidSpec"},
        {"podTemplate: {spec: {serviceAccountName: other}}", "InvalidSpec"},
        {"site: {linkSecretRef: {name: given, key: ca.crt}}", "InvalidSpec"},
        {"tls: {secretName: none}", "SecretMissing"},
        {"tls: {secretName: given}", "HibernationNeeded"}};
    for (const auto& [spec, reason] : cases) {
        Example cluster = Example::running();
        for (const char* key : {"tls.crt", "tls.key", "ca.crt"}) cluster.put_secret("given", key, "PEM");
        cluster.change(spec);
        cluster.change("members: 5");
        const Plan plan = reconcile(cluster);
        EXPECT_EQ(reason_of(plan), reason) << spec;
        EXPECT_TRUE(plan.changes.empty()) << spec;
    }
}

TEST(Reconcile, TakesTheSuperusersPasswordFromAGivenSecret) {
    Example cluster = Example::running();
    const std::string generated = cluster.secret("shop-passwords", "superuser-password");
    cluster.change("superuserSecretRef: {name: root, key: password}");
    EXPECT_EQ(reason_of(cluster.step()), "SecretUnusable");
    EXPECT_EQ(cluster.secret("shop-passwords", "superuser-password"), generated);
    cluster.put_secret("root", "password", "chosen\r\n");
    cluster.settle();
    EXPECT_EQ(cluster.secret("shop-passwords", "superuser-password"), "chosen");
}

TEST(Reconcile, GivesEveryObjectTheInheritedMetadataAndTakesItBack) {
    Example cluster = Example::running("{users: {app: {}}, podLabels: {tier: own}}");
    const auto teams = [&](std::string_view patch) {
        cluster.change(patch);
        cluster.settle();
        cluster.run("shop-0");
        std::set<std::string> found;
        for (const auto& [id, object] : cluster.objects) found.insert(kubernetes::label_of(object, "team"));
        return found;
    };
    EXPECT_EQ(teams("inheritedMetadata: {labels: {team: a, tier: all}}"), std::set<std::string>{"a"});
    EXPECT_EQ(kubernetes::label_of(cluster.pod_template(), "tier"), "own");
    EXPECT_EQ(teams("inheritedMetadata: {labels: {team: b}}"), std::set<std::string>{"b"});
    EXPECT_EQ(teams("inheritedMetadata: null"), std::set<std::string>{""});
}

TEST(Takeover, KeepsThePodsAndTheirImage) {
    Example cluster = Example::rendered("pgherd: {users: {app: {}}}");
    const JsonObject before = cluster.pod_template();
    cluster.settle();
    EXPECT_EQ(cluster.pod_template(), before);
    EXPECT_TRUE(scram_accepts(cluster.verifier("app"), cluster.secret("shop-app", "password")));
}

TEST(Takeover, RefillsTheSecretOfItsPasswordsAlthoughThatHasNoLabel) {
    Example cluster = Example::rendered("pgherd: {users: {app: {}}}");
    cluster.put_secret("shop-passwords", "superuser-password", "leaked");
    cluster.settle();
    cluster.object(Kind::secret, "shop-passwords").erase("data");
    cluster.settle();
    EXPECT_NE(cluster.secret("shop-passwords", "superuser-password"), "");
}

TEST(Takeover, KeepsAPasswordThatItDoesNotKnowUntilTheSecretIsDeleted) {
    const std::string verifier = *scram_verifier("in use", "salt");
    Example cluster =
        Example::rendered(fmt::format("pgherd: {{users: {{app: {{password: '{}'}}}}}}", verifier));
    cluster.settle();
    EXPECT_EQ(cluster.verifier("app"), verifier);
    EXPECT_EQ(cluster.secret("shop-app", "username") + cluster.secret("shop-app", "password"), "app");
    cluster.objects.erase({Kind::secret, "shop-app"});
    cluster.settle();
    EXPECT_TRUE(scram_accepts(cluster.verifier("app"), cluster.secret("shop-app", "password")));
}

TEST(Takeover, IsRefusedIfItWouldEndBackupsOrLoseAVolume) {
    Example backed_up = Example::rendered("pgherd: {backup: {repositories: {r: {path: /b}}}}");
    EXPECT_EQ(reason_of(reconcile(backed_up)), "InvalidSpec");
    backed_up.change("backup: {}");
    backed_up.settle();
    EXPECT_FALSE(section_at(backed_up.config, {"pgherd"}).contains("backup"));

    Example with_wal = Example::rendered("ttl: 8");
    with_wal.object(Kind::claim, "wal-shop-0");
    EXPECT_EQ(reason_of(reconcile(with_wal)), "InvalidSpec");

    Example large = Example::rendered("ttl: 8");
    merge_patch(large.object(Kind::claim, "data-shop-0"),
                yaml("spec: {resources: {requests: {storage: 50Gi}}}"));
    EXPECT_EQ(reason_of(reconcile(large)), "InvalidSpec");
}

TEST(Removal, DeletesDataOnlyIfAskedAndAfterTheLastPod) {
    for (const bool asked : {false, true}) {
        Example cluster = Example::running("deletionPolicy: Delete");
        cluster.put_secret("shop-tls", "note", "the user's own");
        make_section(cluster.object(Kind::config_map, "shop-sync"), {"metadata", "labels"})["cluster-name"] =
            "shop";
        make_section(cluster.resource, {"metadata"})["deletionTimestamp"] = "now";
        if (asked) {
            EXPECT_EQ(changes_of(cluster.step()), Texts{"remove StatefulSet shop"});
            EXPECT_EQ(changes_of(cluster.step()),
                      (Texts{"remove Pod shop-0", "remove Pod shop-1", "remove Pod shop-2"}));
        } else {
            cluster.change("deletionPolicy: Retain");
        }
        Texts expected{"remove PersistentVolumeClaim data-shop-0",
                       "remove PersistentVolumeClaim data-shop-1",
                       "remove PersistentVolumeClaim data-shop-2",
                       "remove ConfigMap shop-sync",
                       "remove Secret shop-passwords",
                       "remove Secret shop.gateway"};
        if (!asked) expected.clear();
        expected.emplace_back("patch PostgresCluster shop");
        EXPECT_EQ(changes_of(cluster.step()), expected);
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
