// Scaling, replacements, restarts and major upgrades, as reconcile() orders them.
#include "example.h"

namespace pgherd::kube_operator {
namespace {

void make_unready(Example& cluster, const std::string& member) {
    cluster.object(Kind::pod, member).erase("status");
}

void make_unschedulable(Example& cluster, const std::string& member) {
    make_unready(cluster, member);
    merge_patch(cluster.object(Kind::pod, member),
                yaml(fmt::format("spec: {{nodeName: null, volumes: ["
                                 "{{persistentVolumeClaim: {{claimName: data-{}}}}}]}}",
                                 member)));
    cluster.answers.erase(member);
}

void await_restart(Example& cluster, const Texts& members, int connections) {
    for (auto& [name, answers] : cluster.answers) answers.status.pending_restart_reason.clear();
    for (const std::string& member : members)
        cluster.answers[member].status.pending_restart_reason["max_connections"] = {
            "100", std::to_string(connections)};
}

TEST(Scaling, RemovesOneMemberAtATimeAndTheLeaderOnlyAfterASwitchover) {
    Example cluster = Example::running("members: 4");
    cluster.run("shop-2");
    cluster.change("members: 2");
    cluster.settle();
    EXPECT_EQ(cluster.replicas(), 3) << "shop-3 is still stopping";
    EXPECT_EQ(cluster.config.at("member_slots_ttl"), 0);
    cluster.run("shop-2");
    const Plan plan = cluster.step();
    EXPECT_EQ(changes_of(plan).back(), "POST switchover at shop-2");
    EXPECT_EQ(cluster.replicas(), 3);
    cluster.run("shop-0");
    cluster.settle();
    cluster.run("shop-0");
    cluster.settle();
    EXPECT_EQ(cluster.replicas(), 2);
    EXPECT_FALSE(cluster.config.contains("member_slots_ttl"));
    EXPECT_EQ(cluster.all(Kind::claim).size(), 4U);
}

TEST(Scaling, RemovesNobodyWithoutALeaderOrWhileOneWhoStaysIsNotWell) {
    for (const bool leaderless : {false, true}) {
        Example cluster = Example::running();
        if (leaderless) cluster.run("");
        if (!leaderless) make_unready(cluster, "shop-1");
        cluster.change("members: 2");
        EXPECT_EQ(reason_of(cluster.step()), "ScalingDown");
        EXPECT_EQ(cluster.replicas(), 3);
    }
}

TEST(Scaling, RemovesAMemberThatNeverStarted) {
    Example cluster = Example::running();
    make_unschedulable(cluster, "shop-2");
    cluster.change("members: 2");
    cluster.step();
    EXPECT_EQ(cluster.replicas(), 2);
}

TEST(Scaling, StartsAStoppedClusterWithAllMembersThatItHad) {
    for (const bool deleted : {false, true}) {
        Example cluster = Example::running();
        cluster.change("{hibernated: true, members: 1}");
        cluster.settle();
        cluster.run("");
        EXPECT_EQ(cluster.replicas(), 0);
        if (deleted) cluster.objects.erase({Kind::stateful_set, "shop"});
        cluster.change("hibernated: false");
        cluster.settle();
        EXPECT_EQ(cluster.replicas(), 3);
    }
}

TEST(Replacement, NeedsAnotherMemberThatLeads) {
    Example cluster = Example::running();
    cluster.run("");
    make_unschedulable(cluster, "shop-1");
    cluster.lost_claims = {"data-shop-1"};
    EXPECT_EQ(reason_of(reconcile(cluster)), "VolumeLost");
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{});
    cluster.run("shop-0");
    make_unschedulable(cluster, "shop-1");
    EXPECT_EQ(changes_of(cluster.step()),
              (Texts{"create Event", "remove PersistentVolumeClaim data-shop-1"}));
    cluster.lost_claims.clear();
    EXPECT_EQ(changes_of(cluster.step()), Texts{"remove Pod shop-1"});
}

TEST(Replacement, TakesOutdatedPodsOnlyIfNoneOfThemRuns) {
    Example cluster = Example::running("members: 2");
    merge_patch(cluster.object(Kind::stateful_set, "shop"),
                yaml("{metadata: {generation: 2}, status: {observedGeneration: 2, updateRevision: new}}"));
    make_unready(cluster, "shop-1");
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{}) << "the primary's pod does it";
    cluster.object(Kind::pod, "shop-0")["status"] = yaml("containerStatuses: [{state: {running: {}}}]");
    cluster.cluster.members.clear();
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{"remove Pod shop-1"});
    cluster.answers["shop-0"].status.state = MemberState::start_failed;
    EXPECT_EQ(changes_of(reconcile(cluster)), (Texts{"remove Pod shop-0", "remove Pod shop-1"}))
        << "only its container runs";
    cluster.config["pause"] = true;
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{"remove Pod shop-1"});
}

TEST(Replacement, MakesThePodsThatAStatefulSetWithANewVolumeDoesNot) {
    Example cluster = Example::running();
    cluster.objects.erase({Kind::pod, "shop-2"});
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{});
    cluster.change("walStorage: {size: 1Gi}");
    EXPECT_EQ(changes_of(cluster.step()).back(), "remove StatefulSet shop");
    EXPECT_EQ(changes_of(cluster.step()), Texts{"apply StatefulSet shop"});
    EXPECT_EQ(changes_of(cluster.step()),
              (Texts{"create PersistentVolumeClaim wal-shop-2", "create Pod shop-2"}));
}

TEST(Restarts, TakeTheStandbysAndThenOneSwitchover) {
    Example cluster = Example::running();
    await_restart(cluster, {"shop-0", "shop-1", "shop-2"}, 200);
    EXPECT_EQ(changes_of(cluster.step()), Texts{"POST restart at shop-2"});
    EXPECT_EQ(reason_of(reconcile(cluster)), "RestartNeeded") << "one that has not helped is not repeated";
    await_restart(cluster, {"shop-0", "shop-1"}, 200);
    make_unready(cluster, "shop-2");
    EXPECT_EQ(changes_of(cluster.step()), Texts{});
    cluster.run("shop-0");
    await_restart(cluster, {"shop-0"}, 200);
    EXPECT_EQ(changes_of(cluster.step()), Texts{"POST switchover at shop-0"});
}

TEST(Restarts, BeginWithThePrimaryForALowerLimit) {
    Example cluster = Example::running();
    await_restart(cluster, {"shop-0", "shop-1", "shop-2"}, 50);
    EXPECT_EQ(changes_of(cluster.step()), Texts{"POST restart at shop-0"});
}

TEST(MajorUpgrade, ComesAfterTheImageAndOnceForEachGeneration) {
    Example cluster = Example::running();
    cluster.change("{postgres: 17, allowUpgradeTo: 17}");
    cluster.settle();
    EXPECT_EQ(image_of(section_at(cluster.stateful_set(), {"spec", "template"})), "pgherd:1-17");
    make_section(cluster.object(Kind::stateful_set, "shop"), {"status"})["updateRevision"] = "new";
    EXPECT_EQ(reason_of(reconcile(cluster)), "RollingUpdate");
    cluster.object(Kind::stateful_set, "shop").erase("status");
    cluster.upgrade = from_json_as<api::UpgradeStatus>(yaml("{phase: failed, began: earlier}"));
    const Plan noting = cluster.step();
    EXPECT_EQ(changes_of(noting), Texts{});
    make_section(cluster.resource, {"status"})["upgradeOrder"] = noting.upgrade_order;
    EXPECT_EQ(changes_of(cluster.step()), Texts{"POST upgrade at shop-0"});
    cluster.upgrade =
        from_json_as<api::UpgradeStatus>(yaml("{phase: failed, began: now, text: A view is in the way.}"));
    EXPECT_EQ(reason_of(reconcile(cluster)), "UpgradeFailed");
    EXPECT_EQ(changes_of(reconcile(cluster)), Texts{});
    cluster.change("disk: {reserve: 64MB}");
    EXPECT_FALSE(reconcile(cluster).upgrade_order.empty());
}

TEST(MajorUpgrade, HoldsUpEveryOtherChange) {
    Example cluster = Example::running();
    cluster.upgrade = from_json_as<api::UpgradeStatus>(yaml("phase: convert"));
    cluster.change("hibernated: true");
    EXPECT_TRUE(reconcile(cluster).changes.empty());
}

}  // namespace
}  // namespace pgherd::kube_operator
