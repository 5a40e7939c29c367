#include "platform/operator/volumes.h"

#include "example.h"

namespace pgherd::kube_operator {
namespace {

// The resource and its claims were deleted, and it is applied again.
Example without_volumes(std::string_view former_origin, std::string_view origin) {
    const auto spec = [](std::string_view keys) {
        return fmt::format(
            "backup: {{origin: {}, repositories: {{r: {{bucket: b, endpoint: e, "
            "accessKeySecretRef: &k {{name: s3, key: k}}, secretKeySecretRef: *k}}}}}}",
            keys);
    };
    Example former = Example::running();
    former.put_secret("s3", "k", "v");
    former.change(spec(former_origin));
    former.settle();
    Example cluster(spec(origin));
    cluster.put_secret("s3", "k", "v");
    cluster.config = former.config;
    cluster.initialize();
    make_section(cluster.object(Kind::config_map, "shop-sync"), {"metadata", "labels"})["cluster-name"] =
        "shop";
    return cluster;
}

TEST(Volumes, AClusterThatHasLostThemNeverStartsEmptyOrFromItsOldOrigin) {
    for (const char* origin : {"{}", "{to: latest, cluster: other}", "{to: 20300101-120000F}"}) {
        const Plan plan = reconcile(without_volumes(origin, origin));
        EXPECT_EQ(reason_of(plan), "VolumesMissing") << origin;
        EXPECT_EQ(changes_of(plan), Texts{}) << origin;
    }
}

TEST(Volumes, AClusterThatHasLostThemIsRecoveredIfItsSpecAsksForIt) {
    for (const auto& [former, origin] :
         {std::pair{"{}", "{to: 20300101-120000F}"}, {"{to: latest}", "{to: latest}"}}) {
        Example cluster = without_volumes(former, origin);
        EXPECT_EQ(changes_of(cluster.step()),
                  (Texts{"remove ConfigMap shop-sync", "remove ConfigMap shop-config"}));
        EXPECT_EQ(changes_of(cluster.step()).back(), "apply StatefulSet shop");
        EXPECT_TRUE(to_text(cluster.find(Kind::config_map, "shop-settings")).contains("origin"));
    }
}

TEST(Volumes, RecordsStayWhileAnyClaimMayHaveData) {
    for (const bool labelled : {false, true}) {
        Example cluster = without_volumes("{}", "{to: latest}");
        if (!labelled) cluster.unlabelled_claims["data-shop-4"] = {};
        if (labelled) cluster.object(Kind::claim, "data-shop-4");
        cluster.step();
        EXPECT_TRUE(cluster.is_initialized());
        EXPECT_GT(cluster.replicas(), 0);
    }
}

TEST(Volumes, NoMemberStartsWhileTheLastClaimsAreBeingDeleted) {
    Example cluster = without_volumes("{}", "{to: latest}");
    make_section(cluster.object(Kind::claim, "data-shop-0"), {"metadata"})["deletionTimestamp"] = "now";
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{});
}

TEST(Volumes, AreReportedAsEmptyOnlyIfAllMembersSaySo) {
    Example cluster = Example::running();
    cluster.initialize();
    cluster.run("");
    for (auto& [name, answers] : cluster.answers) answers.status = {};
    EXPECT_TRUE(empty_volumes(cluster));
    cluster.answers.erase("shop-2");
    EXPECT_FALSE(empty_volumes(cluster));
}

TEST(Volumes, TheStatusSaysWhatTheirGrowthIsWaitingFor) {
    for (const auto& [condition, reason] : {std::pair{"Resizing", "Resizing"},
                                            {"FileSystemResizePending", "FileSystemResizePending"},
                                            {"ControllerResizeError", "ResizeFailed"}}) {
        Example cluster = Example::running("members: 1");
        merge_patch(cluster.object(Kind::claim, "data-shop-0"),
                    yaml(fmt::format("status: {{phase: Bound, conditions: [{{type: {}}}]}}", condition)));
        EXPECT_EQ(reason_of(reconcile(cluster)), reason);
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
