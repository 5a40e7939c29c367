// What the plugin learns from objects of Kubernetes.
#include "cli/kubectl/objects.h"

#include <gtest/gtest.h>

namespace pgherd::kubectl {
namespace {

JsonObject parsed(std::string_view text) {
    return parse_json_object(text).value();
}

Clusters shop_and_stopped() {
    return clusters_in(
        parsed(R"({"items": [{"metadata": {"name": "shop-0", "labels": {"cluster-name": "shop"}},
                           "spec": {"volumes": [{"name": "tls", "secret": {"secretName": "mine"}},
                                                {"name": "backup", "secret": {"secretName": "s3"}}]}}]})"),
        parsed(R"({"items": [{"metadata": {"labels": {"cluster-name": "stopped"}}}]})"));
}

TEST(PluginObjects, AClusterIsKnownByItsPodsOrByItsRecords) {
    const Clusters clusters = shop_and_stopped();
    EXPECT_EQ(clusters.at("shop").pods, std::vector<std::string>{"shop-0"});
    EXPECT_EQ(clusters.at("shop").tls_secret, "mine");
    EXPECT_FALSE(clusters.at("shop").has_records);
    EXPECT_TRUE(clusters.at("stopped").has_records);
}

TEST(PluginObjects, OneOfSeveralClustersMustBeNamed) {
    EXPECT_EQ(choose_cluster(shop_and_stopped(), {.cluster = "shop"}, "prod").value().name, "shop");
    for (const Words& words : {Words{}, Words{.cluster = "shop-0", .may_be_member = true}}) {
        const Error error = choose_cluster(shop_and_stopped(), words, "prod").error();
        EXPECT_EQ(error.code, ErrorCode::invalid);
        EXPECT_TRUE(error.message.contains("shop, stopped")) << error.message;
    }
}

TEST(PluginObjects, TheOnlyClusterIsMeantUnlessAnotherIsNamed) {
    const Clusters one{{"shop", {.name = "shop"}}};
    EXPECT_EQ(choose_cluster(one, {}, "prod").value().name, "shop");
    EXPECT_EQ(choose_cluster(one, {.cluster = "shop-0", .may_be_member = true}, "prod").value().name, "shop");
    EXPECT_EQ(choose_cluster(one, {.cluster = "shpo"}, "prod").error().code, ErrorCode::not_found);
    EXPECT_EQ(choose_cluster({}, {}, "prod").error().code, ErrorCode::not_found);
}

TEST(PluginObjects, ASecretsValuesAreDecoded) {
    const JsonObject secret = parsed(R"({"data": {"a": "aGVyZA=="}})");
    EXPECT_EQ(kubernetes::secret_value(secret, "a"), "herd");
    EXPECT_EQ(kubernetes::secret_value(secret, "b"), "");
}

TEST(PluginObjects, OnlyAPostgresClusterCountsAsTheOperatorsResource) {
    EXPECT_EQ(managing_resource(parsed(R"({"metadata": {"ownerReferences": [{"kind": "Other", "name": "a"},
                                           {"kind": "PostgresCluster", "name": "shop"}]}})")),
              "shop");
    EXPECT_EQ(managing_resource(parsed(R"({"metadata": {}})")), "");
}

}  // namespace
}  // namespace pgherd::kubectl
