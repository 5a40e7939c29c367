#include "platform/operator/gateway.h"

#include "cluster/spec/gateway_config.h"
#include "example.h"
#include "platform/operator/status.h"

namespace pgherd::kube_operator {
namespace {

const JsonObject& gateway_pod_of(const Example& cluster) {
    return section_at(cluster.gateway_deployment(), {"spec", "template"});
}

const JsonObject& gateway_section(const Example& cluster) {
    return section_at(cluster.config, {"pgherd", "gateway"});
}

GatewayConfig gateway_file(const Example& cluster) {
    const auto config = read_gateway_config(cluster.secret("shop.gateway", "gateway.yml"), "gateway.yml");
    EXPECT_TRUE(config) << config.error().message;
    return config.value_or(GatewayConfig{});
}

std::size_t count_gateway_objects(const Example& cluster) {
    return std::ranges::count_if(gateway_ids("shop"),
                                 [&](const auto& id) { return cluster.objects.contains(id); });
}

// The pods are replaced, and `has_gateway_command` says what their release can do.
void roll_out(Example& cluster, std::string_view spec, bool has_gateway_command = true) {
    cluster.change(spec);
    cluster.settle();
    cluster.has_gateway_command = has_gateway_command;
    cluster.run("shop-1");
    cluster.settle();
}

// As an operator without the gateway has left it.
Example cluster_of_earlier_release() {
    Example cluster("{gateway: {enabled: false}, users: {app: {}}}");
    cluster.has_gateway_command = false;
    cluster.step();
    cluster.config = yaml("ttl: 8");
    roll_out(cluster, "{}", false);
    cluster.change("gateway: null");
    cluster.images.usual = "pgherd:2";
    return cluster;
}

JsonObject condition_now(const Example& cluster, std::string_view type) {
    return kubernetes::condition_of({{"status", cluster_status(cluster, reconcile(cluster), std::nullopt)}},
                                    type);
}

TEST(Gateway, IsOnInANewClusterAndInItsUsersSecrets) {
    const Example cluster = Example::running("{users: {gateway: {}}, databases: {orders: {owner: gateway}}}");
    EXPECT_EQ(count_gateway_objects(cluster), 4U);
    EXPECT_EQ(gateway_section(cluster), yaml("enabled: true"));
    EXPECT_EQ(gateway_image_of(gateway_pod_of(cluster)), "pgherd:1");
    const std::string password = cluster.secret("shop-gateway", "password");
    EXPECT_EQ(cluster.secret("shop-gateway", "host"), "shop-primary.prod.svc");
    EXPECT_EQ(cluster.secret("shop-gateway", "gateway-host"), "shop-gateway.prod.svc");
    EXPECT_EQ(cluster.secret("shop-gateway", "gateway-uri"),
              fmt::format("postgresql://gateway:{}@shop-gateway.prod.svc:5432/orders", password));
    EXPECT_EQ(cluster.secret("shop-gateway", "gateway-jdbc-uri"),
              "jdbc:postgresql://shop-gateway.prod.svc:5432/orders?user=gateway&password=" + password);
}

TEST(Gateway, HasPodsThatNoSelectorOfTheMembersMatches) {
    const Example cluster = Example::running("{podLabels: {team: a}, gateway: {podLabels: {tier: b}}}");
    const JsonObject own = yaml("pgherd.dev/gateway: shop");
    EXPECT_EQ(section_at(gateway_pod_of(cluster), {"metadata", "labels"}),
              yaml("{tier: b, pgherd.dev/gateway: shop, app.kubernetes.io/name: postgresql, "
                   "app.kubernetes.io/instance: shop, app.kubernetes.io/component: gateway}"));
    EXPECT_EQ(section_at(cluster.find(Kind::service, "shop-gateway"), {"spec", "selector"}), own);
    EXPECT_EQ(section_at(cluster.find(Kind::disruption_budget, "shop-gateway"),
                         {"spec", "selector", "matchLabels"}),
              own);
    for (const char* spec :
         {"gateway: {podLabels: {cluster-name: shop}}", "podLabels: {pgherd.dev/gateway: shop}"})
        EXPECT_EQ(reason_of(reconcile(Example(spec))), "InvalidSpec") << spec;
}

TEST(Gateway, GetsNoSecretThatItDoesNotNeed) {
    const Example cluster = Example::running();
    Texts keys;
    for (const auto& [key, value] : section_at(cluster.find(Kind::secret, "shop.gateway"), {"data"}))
        keys.emplace_back(key);
    EXPECT_EQ(keys,
              (Texts{"ca.crt", "gateway.yml", "pooler-password", "restapi-password", "tls.crt", "tls.key"}));
    EXPECT_EQ(cluster.secret("shop.gateway", "restapi-password"),
              cluster.secret("shop-passwords", "restapi-password"));
    const JsonObject& pod = section_at(gateway_pod_of(cluster), {"spec"});
    EXPECT_EQ(pod.at("automountServiceAccountToken"), false);
    EXPECT_FALSE(to_text(pod).contains("shop-passwords"));
}

TEST(Gateway, KeepsItsPodsThroughChangesOfTheMembers) {
    Example cluster = Example::running();
    const JsonObject before = gateway_pod_of(cluster);
    cluster.images.usual = "pgherd:2";
    cluster.put_secret("shop-passwords", "replication-password", "rotated");
    cluster.gateway_certificate.pem = "RENEWED";
    for (const char* spec :
         {"{postgres: 17, allowUpgradeTo: 17}",
          "{postgres: null, image: 'pgherd:3', imagePullSecrets: [{name: r}]}", "members: 5",
          "{parameters: {max_connections: 150}, resources: {limits: {memory: 1Gi}}}",
          "{podLabels: {a: b}, placement: {acrossZones: Required}, tls: {hostNames: [db]}}",
          "{gateway: {replicas: 3, maxClients: 7, drain: 60s}, services: {gateway: {type: NodePort}}}"}) {
        roll_out(cluster, spec);
        EXPECT_EQ(gateway_pod_of(cluster), before) << spec;
    }
    EXPECT_EQ(gateway_file(cluster).members.back(), "https://shop-4.shop-members.prod.svc:8008");
    EXPECT_EQ(cluster.gateway_deployment().at("spec").at("replicas"), 3);
    EXPECT_EQ(gateway_section(cluster).at("max_clients"), 7);
}

TEST(Gateway, ReplacesItsPodsForItsOwnKeysAndLeavesTheMembersAlone) {
    Example cluster = Example::running();
    const JsonObject members = cluster.stateful_set();
    for (const char* spec :
         {"image: own", "resources: {limits: {cpu: 2}}", "placement: {acrossNodes: Required}",
          "podAnnotations: {a: b}", "drain: 10min"}) {
        const JsonObject before = gateway_pod_of(cluster);
        roll_out(cluster, fmt::format("gateway: {{{}}}", spec));
        EXPECT_NE(gateway_pod_of(cluster), before) << spec;
        EXPECT_EQ(cluster.stateful_set(), members) << spec;
    }
    EXPECT_GT(number_in(section_at(gateway_pod_of(cluster), {"spec"}), "terminationGracePeriodSeconds"), 600);
}

TEST(Gateway, TakesANewImageOfTheMembersOnlyWhenItsPodsAreReplacedAnyway) {
    Example cluster = Example::running();
    cluster.change("{image: misspelled, gateway: {podLabels: {a: b}}}");
    cluster.settle();
    EXPECT_EQ(gateway_image_of(gateway_pod_of(cluster)), "pgherd:1") << "no member has run the new one";
    roll_out(cluster, "image: 'pgherd:2'");
    EXPECT_EQ(gateway_image_of(gateway_pod_of(cluster)), "pgherd:1");
    roll_out(cluster, "hibernated: true");
    EXPECT_EQ(cluster.gateway_deployment().at("spec").at("replicas"), 0);
    EXPECT_EQ(count_gateway_objects(cluster), 4U);
    roll_out(cluster, "hibernated: false");
    EXPECT_EQ(gateway_image_of(gateway_pod_of(cluster)), "pgherd:2");
}

TEST(Gateway, IsNotAddedToAnExistingClusterUnlessTheSpecNamesIt) {
    Example cluster = cluster_of_earlier_release();
    const Plan plan = reconcile(cluster);
    EXPECT_EQ(changes_of(plan), Texts{});
    EXPECT_EQ(reason_of(plan), "");
    roll_out(cluster, "image: 'pgherd:2'");
    EXPECT_EQ(count_gateway_objects(cluster), 0U);
    const JsonObject members = cluster.stateful_set();
    roll_out(cluster, "gateway: {}");
    EXPECT_EQ(count_gateway_objects(cluster), 4U);
    EXPECT_EQ(cluster.stateful_set(), members);
}

TEST(Gateway, WaitsUntilNoMemberOfAnEarlierReleaseIsLeft) {
    Example cluster = cluster_of_earlier_release();
    const JsonObject old_pod = cluster.find(Kind::pod, "shop-2");
    cluster.change("{gateway: {maxClients: 7}, image: 'pgherd:2'}");
    cluster.settle();
    EXPECT_EQ(reason_of(reconcile(cluster)), "GatewayUnsupported");
    cluster.has_gateway_command = true;
    cluster.run("shop-0");
    cluster.object(Kind::pod, "shop-2") = old_pod;
    cluster.answers.erase("shop-2");
    cluster.settle();
    EXPECT_EQ(count_gateway_objects(cluster), 0U) << "shop-2 is down, and has the old image";
    EXPECT_FALSE(section_at(cluster.config, {"pgherd"}).contains("gateway"));
    EXPECT_FALSE(to_text(cluster.find(Kind::config_map, "shop-settings")).contains("gateway"));
    cluster.run("shop-0");
    cluster.answers.erase("shop-2");
    cluster.settle();
    EXPECT_EQ(gateway_section(cluster), yaml("{enabled: true, max_clients: 7}"));
    EXPECT_EQ(gateway_image_of(gateway_pod_of(cluster)), "pgherd:2");
}

TEST(Gateway, IsGivenUpIfANewClusterTurnsOutToHaveAnEarlierRelease) {
    Example cluster("image: old");
    cluster.step();
    cluster.config = yaml("ttl: 8");
    roll_out(cluster, "{}", false);
    EXPECT_EQ(count_gateway_objects(cluster), 0U);
    EXPECT_FALSE(section_at(cluster.config, {"pgherd"}).contains("gateway"));
    EXPECT_EQ(reason_of(reconcile(cluster)), "");
}

TEST(Gateway, IsRemovedCompletelyWhenDisabled) {
    Example cluster = Example::running("{users: {app: {}}, gateway: {maxClients: 7}}");
    roll_out(cluster, "gateway: {enabled: false}");
    EXPECT_EQ(count_gateway_objects(cluster), 0U);
    EXPECT_FALSE(section_at(cluster.config, {"pgherd"}).contains("gateway"));
    EXPECT_FALSE(to_text(cluster.find(Kind::secret, "shop-app")).contains("gateway"));
}

TEST(Gateway, NeitherTakesOverNorDeletesAnotherApplicationsObject) {
    for (const Kind kind : {Kind::deployment, Kind::service}) {
        Example cluster = Example::running("gateway: {enabled: false}");
        cluster.object(kind, "shop-gateway");
        for (const std::string spec : {"enabled: false", "null", "enabled: true"}) {
            cluster.change("gateway:\n  " + spec);
            const Plan plan = reconcile(cluster);
            EXPECT_EQ(changes_of(plan), Texts{}) << spec;
            EXPECT_EQ(reason_of(plan), spec == "enabled: true" ? "NameTaken" : "") << spec;
        }
    }
}

TEST(GatewaySecret, FollowsRotationsEvenWhileTheSpecIsInvalid) {
    Example cluster = Example::running();
    cluster.gateway_pods.push_back(yaml("{metadata: {name: g}, spec: {nodeName: n}}"));
    cluster.change("backup: {full: daily}");
    cluster.put_secret("shop-passwords", "replication-password", "rotated\n");
    cluster.gateway_certificate.pem = "RENEWED";
    EXPECT_EQ(reason_of(cluster.step()), "InvalidSpec");
    EXPECT_EQ(cluster.secret("shop.gateway", "pooler-password"),
              derived_password("rotated", "pgherd_pooler shop"));
    EXPECT_EQ(cluster.secret("shop.gateway", "tls.crt"), "RENEWED");
    EXPECT_NE(kubernetes::annotation_of(cluster.find(Kind::pod, "g"), "pgherd.dev/secret-versions"), "");
}

TEST(GatewaySecret, SaysHowToVerifyTheMembers) {
    struct Case {
        const char* spec;
        const char* certificate;
        const char* sslmode;
    };
    for (const Case& one :
         {Case{"{}", "/etc/pgherd/gateway/tls.crt", "verify-full"},
          Case{"tls: {secretName: given}", "/etc/pgherd/tls/tls.crt", "verify-ca"},
          Case{"parameters: {ssl_cert_file: /c}", "/etc/pgherd/gateway/tls.crt", "require"}}) {
        SCOPED_TRACE(one.spec);
        Example cluster(one.spec);
        for (const char* key : {"tls.crt", "tls.key", "ca.crt"}) cluster.put_secret("given", key, "PEM");
        cluster.step();
        cluster.config = yaml("ttl: 8");
        roll_out(cluster, "{}");
        const GatewayConfig config = gateway_file(cluster);
        EXPECT_EQ(config.cert_file, one.certificate);
        EXPECT_EQ(config.sslmode, one.sslmode);
        EXPECT_EQ(config.ctl.tls.any_host, config.sslmode == "verify-ca");
    }
}

TEST(GatewayStatus, ShowsPodsThatAreNotReadyAndWhy) {
    Example cluster = Example::running();
    JsonObject& status = make_section(cluster.object(Kind::deployment, "shop-gateway"), {"status"});
    status["readyReplicas"] = 1;
    EXPECT_EQ(text_in(condition_now(cluster, "Ready"), "reason"), "GatewayDegraded");
    status.erase("readyReplicas");
    cluster.gateway_pods.push_back(
        yaml("{metadata: {name: g}, status: {conditions: [{type: PodScheduled, status: 'False', message: No "
             "room}]}}"));
    EXPECT_EQ(text_in(condition_now(cluster, "Healthy"), "reason"), "GatewayUnavailable");
    EXPECT_TRUE(text_in(condition_now(cluster, "Healthy"), "message").ends_with("g: No room."));
    status["replicas"] = 3;
    EXPECT_EQ(text_in(condition_now(cluster, "Synced"), "reason"), "GatewayUpdating");
}

}  // namespace
}  // namespace pgherd::kube_operator
