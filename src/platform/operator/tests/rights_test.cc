// An operator that may not read some kind of object, and others that may read or write too much.
#include "example.h"
#include "platform/operator/gateway.h"
#include "platform/operator/status.h"

namespace pgherd::kube_operator {
namespace {

void forbid(Example& cluster, Kind kind) {
    cluster.forbidden.insert(kind);
    std::erase_if(cluster.objects, [&](const auto& entry) { return entry.first.first == kind; });
}

// It was created without the right to Deployments.
Example running_without_deployments(std::string_view spec) {
    Example cluster(spec);
    forbid(cluster, Kind::deployment);
    cluster.step();
    cluster.config = yaml("ttl: 8");
    cluster.run("shop-0");
    cluster.settle();
    return cluster;
}

TEST(Rights, ANewClusterThatNamesNoGatewayDoesWithoutOne) {
    Example cluster = running_without_deployments("users: {app: {}}");
    const Plan plan = reconcile(cluster);
    EXPECT_EQ(reason_of(plan), "");
    ASSERT_EQ(plan.warnings.size(), 1U);
    EXPECT_TRUE(plan.warnings.front().contains("Deployments"));
    EXPECT_NE(cluster.secret("shop-app", "uri"), "");
    EXPECT_EQ(cluster.secret("shop-app", "gateway-uri"), "");
    for (const ObjectId& id : gateway_ids("shop")) EXPECT_FALSE(cluster.objects.contains(id)) << id.second;
    cluster.change("gateway: {enabled: false}");
    EXPECT_EQ(reconcile(cluster).warnings, Texts{});
}

TEST(Rights, AGatewayThatTheSpecNamesWaitsForThem) {
    Example cluster = running_without_deployments("{users: {app: {}}, gateway: {}}");
    EXPECT_EQ(reason_of(reconcile(cluster)), "Forbidden");
    EXPECT_NE(cluster.verifier("app"), "");
    EXPECT_EQ(cluster.secret("shop-app", "gateway-uri"), "");
    cluster.forbidden.clear();
    cluster.settle();
    EXPECT_EQ(reason_of(reconcile(cluster)), "");
    EXPECT_FALSE(cluster.gateway_deployment().empty());
}

TEST(Rights, OneKindHoldsUpOnlyWhatDependsOnIt) {
    for (const Kind kind : {Kind::deployment, Kind::service, Kind::disruption_budget, Kind::service_account,
                            Kind::role_binding, Kind::role, Kind::claim}) {
        SCOPED_TRACE(to_string(kind));
        Example cluster = Example::running("users: {app: {}}");
        forbid(cluster, kind);
        EXPECT_EQ(changes_of(reconcile(cluster)), Texts{});
        cluster.change("{users: {other: {}}, members: 4}");
        cluster.settle();
        EXPECT_EQ(reason_of(reconcile(cluster)), "Forbidden");
        EXPECT_TRUE(cluster.all(kind).empty());
        EXPECT_NE(cluster.verifier("other"), "");
        EXPECT_NE(cluster.secret("shop-other", "gateway-uri"), "");
        EXPECT_EQ(cluster.replicas(), kind == Kind::role || kind == Kind::claim ? 3 : 4);
    }
}

TEST(Rights, NoClusterIsCreatedBesideObjectsThatCannotBeSeen) {
    for (const Kind kind :
         {Kind::service, Kind::service_account, Kind::role, Kind::role_binding, Kind::claim}) {
        Example cluster;
        forbid(cluster, kind);
        const Plan plan = reconcile(cluster);
        EXPECT_EQ(reason_of(plan), "Forbidden") << to_string(kind);
        EXPECT_EQ(changes_of(plan), Texts{}) << to_string(kind);
    }
}

TEST(Rights, ClaimsThatCannotBeSeenAreNotTakenForGone) {
    Example cluster = Example::running("deletionPolicy: Delete");
    cluster.initialize();
    cluster.change("hibernated: true");
    cluster.settle();
    cluster.run("");
    forbid(cluster, Kind::claim);
    merge_patch(cluster.resource, yaml("status: {storageSize: 5Gi}"));
    EXPECT_EQ(text_in(cluster_status(cluster, reconcile(cluster), std::nullopt), "storageSize"), "5Gi");

    cluster.change(
        "{hibernated: false, backup: {origin: {to: latest}, repositories: {r: {bucket: b, endpoint: e, "
        "credentials: instance}}}}");
    EXPECT_EQ(reason_of(cluster.step()), "Forbidden");
    EXPECT_TRUE(cluster.is_initialized());

    make_section(cluster.resource, {"metadata"})["deletionTimestamp"] = "now";
    const Plan plan = reconcile(cluster);
    EXPECT_EQ(reason_of(plan), "Forbidden");
    EXPECT_EQ(changes_of(plan), Texts{});
}

TEST(Exposure, ANewClusterIsConfinedAndAnOlderOneIsWarned) {
    Example cluster = Example::running();
    const auto label = [&]() -> Json& {
        return make_section(cluster.object(Kind::service_account, "shop"),
                            {"metadata", "labels"})[kubernetes::kConfinedLabel];
    };
    EXPECT_EQ(label(), "true");
    EXPECT_EQ(reconcile(cluster).warnings, Texts{});
    label() = nullptr;
    cluster.settle();
    EXPECT_EQ(label(), nullptr);
    EXPECT_TRUE(join(reconcile(cluster).warnings, " ").contains("kubectl label serviceaccount shop"));
    label() = "true";
    cluster.settle();
    EXPECT_EQ(reconcile(cluster).warnings, Texts{});
    cluster.has_policies = false;
    EXPECT_TRUE(join(reconcile(cluster).warnings, " ").contains("admission policies"));
}

TEST(Exposure, APasswordThatCanBeGuessedFromItsHashGetsAWarning) {
    Example cluster = Example::running("users: {app: {}}");
    EXPECT_EQ(reconcile(cluster).warnings, Texts{});
    cluster.put_secret("shop-app", "password", "summer2030");
    EXPECT_TRUE(join(reconcile(cluster).warnings, " ").contains("ConfigMap shop-config"));
}

}  // namespace
}  // namespace pgherd::kube_operator
