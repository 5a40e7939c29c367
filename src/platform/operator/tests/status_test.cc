#include "platform/operator/status.h"

#include <functional>

#include "example.h"
#include "platform/operator/backup.h"
#include "platform/operator/events.h"

namespace pgherd::kube_operator {
namespace {

void write_status(Example& cluster) {
    cluster.resource["status"] = cluster_status(cluster, reconcile(cluster), std::nullopt);
}

TEST(Status, IsWrittenOnlyWhenItChanges) {
    Example cluster = Example::running();
    write_status(cluster);
    EXPECT_EQ(text_in(kubernetes::condition_of(cluster.resource, "Ready"), "status"), "True");
    cluster.now += std::chrono::hours(1);
    EXPECT_FALSE(status_write(Kind::cluster, cluster.resource,
                              cluster_status(cluster, reconcile(cluster), std::nullopt)));
}

TEST(Status, NamesTheCauseOfWhateverIsNotKnownToBeWell) {
    const std::vector<std::pair<const char*, std::function<void(Example&)>>> cases{
        {"NoAnswer", [](Example& c) { c.answers["shop-1"] = {.silence = "timed out"}; }},
        {"NoAnswer", [](Example& c) { c.problems.reset(); }},
        {"StewardFailing", [](Example& c) { c.answers["shop-1"].steward = {}; }},
        {"PoolerLoginFailing",
         [](Example& c) { c.report("shop-2", "pooler_login", "{state: failing, text: refused}"); }},
        {"SlotsFailing", [](Example& c) { c.answers["shop-2"].status.troubles = {{"slots", "lost"}}; }},
        {"NoSuccessor", [](Example& c) { c.problems->push_back({"no_successor", {}, "Nobody."}); }},
        {"NoAnswer", [](Example& c) { c.answers["shop-2"].status.leader_missed = 7; }},
        {"Store", [](Example& c) { c.answers["shop-2"].status.store_unreachable = true; }},
        {"Disagreement", [](Example& c) { c.answers["shop-2"].status.role = Role::primary; }},
        {"Disagreement", [](Example& c) { c.answers["shop-2"].status.cluster_unlocked = true; }},
        {"NotStreaming", [](Example& c) { c.answers["shop-0"].status.replication.pop_back(); }},
        {"PodMissing", [](Example& c) { c.objects.erase({Kind::pod, "shop-2"}); }},
        {"PodNotReady", [](Example& c) { c.object(Kind::pod, "shop-2").erase("status"); }},
        {"ImagePullBackOff", [](Example& c) {
             c.object(Kind::pod, "shop-2")["status"] = yaml(
                 "containerStatuses: [{name: postgresql, state: {waiting: {reason: ImagePullBackOff, "
                 "message: m}}}]");
             c.change("parameters: {work_mem: 1MB}");
         }}};
    for (const auto& [reason, harm] : cases) {
        Example cluster = Example::running();
        harm(cluster);
        write_status(cluster);
        EXPECT_EQ(text_in(kubernetes::condition_of(cluster.resource, "Ready"), "reason"), reason);
        EXPECT_EQ(text_in(kubernetes::condition_of(cluster.resource, "Healthy"), "status"), "False")
            << reason;
        EXPECT_EQ(text_in(kubernetes::condition_of(cluster.resource, "Available"), "status"), "True")
            << reason;
    }
}

TEST(Status, NamesAFailedFirstStartUntilTheSpecChanges) {
    Example cluster;
    cluster.step();
    const auto ready = [&] {
        write_status(cluster);
        const JsonObject& condition = kubernetes::condition_of(cluster.resource, "Ready");
        return text_in(condition, "reason") + " " + text_in(condition, "message");
    };
    cluster.answers["shop-1"].status.troubles = {{"bootstrap", "No such library"}};
    const std::string told = ready();
    EXPECT_TRUE(told.starts_with("BootstrapFailed shop-1: No such library; run")) << told;
    cluster.answers.clear();
    EXPECT_EQ(ready(), told) << "the agent is being restarted";
    cluster.change("parameters: {work_mem: 1MB}");
    EXPECT_FALSE(ready().contains("library"));
}

TEST(Events, TellOfEachChangeOfThePrimarySinceTheLastStatus) {
    Example cluster = Example::running();
    cluster.now = *parse_iso("2030-01-02T00:00:00Z");
    write_status(cluster);
    cluster.run("shop-2");
    cluster.history = yaml(R"(changes: [
        {time: "2030-01-01T00:00:00Z", from: shop-1, to: shop-0, cause: switchover, text: Known.},
        {time: "2030-01-03T00:00:00Z", from: shop-0, to: shop-1, cause: switchover, text: Planned.},
        {time: "2030-01-03T12:00:00Z", from: shop-1, to: shop-0, cause: agent-stopped, text: Drained.},
        {time: "2030-01-04T00:00:00Z", from: shop-1, to: shop-2, cause: lost, text: Lost., seconds_without_primary: 0.5}])");
    Texts told;
    const PrimaryNews news = primary_news(cluster);
    for (const Write& write : news.events)
        told.push_back(text_in(write.body, "reason") + ": " + text_in(write.body, "message"));
    EXPECT_EQ(
        told,
        (Texts{"Switchover: shop-1 has taken over from shop-0. Planned.",
               "Switchover: shop-0 has taken over from shop-1. Drained.",
               "Failover: shop-2 has taken over from shop-1. Lost. Writes were unavailable for 0.50 s."}));
    write_status(cluster);
    EXPECT_TRUE(primary_news(cluster).events.empty());
    cluster.run("shop-0");
    cluster.history.clear();
    EXPECT_EQ(text_in(primary_news(cluster).events.at(0).body, "reason"), "PrimaryChanged");
    cluster.problems->push_back({"no_writes"});
    EXPECT_TRUE(primary_news(cluster).events.empty()) << "the members may still tell why";
}

TEST(Backup, IsOrderedUntilAStewardHasItAndThenReported) {
    const JsonObject backup = yaml("{metadata: {name: b, uid: id}, spec: {type: incremental}}");
    EXPECT_EQ(text_in(reconcile_backup(backup, Example::running()).status, "phase"), "Failed")
        << "it has no repository";
    Example cluster = Example::running();
    cluster.put_secret("s3", "k", "v");
    cluster.change(
        "backup: {repositories: {r: {bucket: b, endpoint: e, accessKeySecretRef: &k {name: s3, key: k}, "
        "secretKeySecretRef: *k}}}");
    EXPECT_FALSE(reconcile_backup(backup, cluster).order);
    cluster.settle();
    EXPECT_EQ(yaml(reconcile_backup(backup, cluster).order.value_or(Call{}).request.body),
              yaml("{duty: backup, id: id, do: backup, type: incr}"));
    cluster.report("shop-1", "backup",
                   "{orders: {id: {do: backup, state: done, text: made 1F_2I}}, backups: [{label: 1F, size: "
                   "1}, {label: 1F_2I, "
                   "size: 2}, {label: 1F_3I}]}");
    const BackupStep done = reconcile_backup(backup, cluster);
    EXPECT_FALSE(done.order);
    EXPECT_EQ(text_in(done.status, "phase") + " " + text_in(done.status, "label"), "Completed 1F_2I");
}

}  // namespace
}  // namespace pgherd::kube_operator
