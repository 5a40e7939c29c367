#include "platform/operator/import.h"

#include "example.h"
#include "platform/operator/status.h"

namespace pgherd::kube_operator {
namespace {

struct Importing : Example {
    Importing() : Example(running()) {
        put_secret("old", "password", "secret\n");
        change("import: {source: 'host=old user=admin', passwordSecretRef: {name: old, key: password}}");
        tell("", "");
    }

    api::DutyReport& duty() {
        return *std::ranges::find(answers["shop-0"].steward.duties, "import", &api::DutyReport::name);
    }
    // The steward has this import in its record.
    void tell(const std::string& id, std::string_view operation) {
        report("shop-0", "import", "{state: well}");
        duty().import = api::ImportStatus{.id = id};
        if (!id.empty()) list(id, operation);
    }
    void list(const std::string& id, std::string_view operation) {
        read_into(yaml(operation), duty().orders[id] = {});
    }

    std::vector<api::Order> orders() const {
        std::vector<api::Order> sent;
        for (const Change& change : reconcile(*this).changes)
            if (const auto* call = std::get_if<Call>(&change); call && call->request.path == "steward")
                sent.push_back(parse_as<api::Order>(call->request.body).value());
        return sent;
    }
    std::string begin(std::string_view operation) {
        const std::string id = orders().at(0).id;
        tell(id, operation);
        return id;
    }
    std::string reason() const { return reason_of(reconcile(*this)); }
};

TEST(Import, IsOrderedWithThePasswordAndCutOverOnlyWhenTheSpecSaysSo) {
    Importing cluster;
    EXPECT_EQ(cluster.orders().at(0).secret, (api::ImportSource{"host=old user=admin", "secret"}));
    const std::string id = cluster.begin("{state: running, ready: true}");
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "ReadyForCutover");

    cluster.change("import: {cutover: true}");
    EXPECT_EQ(cluster.orders().at(0).kind, api::OperationKind::cutover);
    cluster.tell(id, "{state: done}");
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "");
}

TEST(Import, IsOrderedAgainWithOtherExclusionsOrAcceptances) {
    Importing cluster;
    cluster.begin("{state: running, ready: true}");
    cluster.change(
        "import: {excludeSchemas: [auth], excludeTables: ['tmp_*'], excludeExtensions: [pg_cron], accept: "
        "[role postgres]}");
    const api::Order order = cluster.orders().at(0);
    EXPECT_FALSE(order.cancels);
    const api::ImportOptions options = order.import.value_or(api::ImportOptions{});
    using Texts = std::vector<std::string>;
    EXPECT_EQ(options.exclude_schemas, Texts{"auth"});
    EXPECT_EQ(options.exclude_tables, Texts{"tmp_*"});
    EXPECT_EQ(options.exclude_extensions, Texts{"pg_cron"});
    EXPECT_EQ(options.accept, Texts{"role postgres"});
}

TEST(Import, IsCutOverBeforeAMajorUpgradeThatWasRequestedMeanwhile) {
    Importing cluster;
    cluster.begin("{do: import, state: running, ready: true}");
    cluster.change("{postgres: 17, allowUpgradeTo: 17}");
    cluster.settle();
    cluster.change("import: {cutover: true}");
    EXPECT_EQ(cluster.orders().at(0).kind, api::OperationKind::cutover);
}

TEST(Import, IsNotOrderedFromAStewardThatHasNotReadItsRecord) {
    Importing cluster;
    cluster.duty().import.reset();
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "Importing");
}

TEST(Import, IsNotCutOverWhileItCopiesOrHasAnObstacle) {
    Importing cluster;
    cluster.change("import: {cutover: true}");
    const std::string id = cluster.begin("{state: running}");
    EXPECT_TRUE(cluster.orders().empty());
    cluster.tell(id, "{state: running, ready: true, findings: [{obstacle: true, text: no password}]}");
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "CutoverBlocked");
}

TEST(Import, AFailedCutoverIsRepeatedOnlyAfterAChangeOfTheSpec) {
    Importing cluster;
    cluster.change("import: {cutover: true}");
    cluster.begin("{state: running, ready: true}");
    cluster.list(cluster.orders().at(0).id, "{state: failed}");
    cluster.now += std::chrono::hours(1);
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "CutoverFailed");
    cluster.change("{}");
    EXPECT_EQ(cluster.orders().at(0).kind, api::OperationKind::cutover);
}

TEST(Import, ARefusedOneIsCheckedAgainButAFailedOneIsNot) {
    Importing cluster;
    cluster.list(cluster.orders().at(0).id, "{state: failed}");
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "ImportRefused");
    cluster.now += std::chrono::minutes(1);
    cluster.begin("{state: failed}");
    cluster.now += std::chrono::hours(1);
    EXPECT_TRUE(cluster.orders().empty());
    EXPECT_EQ(cluster.reason(), "ImportFailed");
    cluster.change("import: {maxWal: 20Gi}");
    EXPECT_EQ(cluster.orders().at(0).import->max_wal, "20Gi");
}

TEST(Import, GetsANewPasswordWithoutBeingCancelled) {
    Importing cluster;
    cluster.begin("{state: running}");
    cluster.put_secret("old", "password", "new");
    make_section(cluster.object(Kind::secret, "old"), {"metadata"})["resourceVersion"] = "2";
    EXPECT_EQ(cluster.orders().at(0).secret->password, "new");
}

TEST(Import, IsCancelledWhenItLeavesTheSpecUnlessItWasOrderedByHand) {
    for (const char* change : {"import: null", "import: {source: 'host=other user=admin'}"}) {
        Importing cluster;
        const std::string id = cluster.begin("{state: running}");
        cluster.change(change);
        EXPECT_EQ(cluster.orders(),
                  std::vector{api::Order::of(api::OperationKind::import, id).cancellation()});
    }
    Importing cluster;
    cluster.change("import: null");
    cluster.tell("1a2b-42", "{state: running}");
    EXPECT_TRUE(cluster.orders().empty());
}

TEST(Import, AnAbandonedOneReleasesItsNamesWhenItLeavesTheSpec) {
    Importing cluster;
    cluster.begin("{state: failed}");
    cluster.duty().warning = true;
    EXPECT_TRUE(cluster.orders().empty());
    cluster.change("import: null");
    EXPECT_TRUE(cluster.orders().at(0).cancels);
    cluster.duty().warning = false;
    EXPECT_TRUE(cluster.orders().empty());
}

TEST(Import, ACompletedOneIsNotOrderedAgainAfterAnotherImport) {
    Importing cluster;
    cluster.begin("{state: done}");
    cluster.resource["status"] = cluster_status(cluster, reconcile(cluster), std::nullopt);
    cluster.tell("1a2b-42", "{state: done}");
    cluster.resource["status"] = cluster_status(cluster, reconcile(cluster), std::nullopt);
    EXPECT_TRUE(cluster.orders().empty());
}

}  // namespace
}  // namespace pgherd::kube_operator
