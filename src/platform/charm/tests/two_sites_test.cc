// The users of relations at two sites, with the charm's hooks between the steps.
#include <algorithm>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/spec/access.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/relation_users.h"
#include "cluster/spec/site_accounts.h"
#include "lib/json/yaml.h"
#include "platform/charm/clients.h"
#include "platform/charm/configuration.h"

namespace pgherd::charm {
namespace {

// Its relation has the user `name`, which owns the database "shop".
struct RelatedSite {
    std::string name;
    Facts facts{.unit = "pg/0", .peers = Relation{}};
    JsonObject config{{kSiteStateKey, JsonObject{}}};

    void write(JsonObject wanted) {
        keep_restrictions(config, wanted);
        const Status checked = check_new_care(wanted, config);
        ASSERT_TRUE(checked) << checked.error().message;
        config = std::move(wanted);
        if (!is_replica_site(config)) drop_ended_overrides(config, false);
    }
    void run_hook() {
        facts.cluster.emplace().configuration = config;
        Changes changes;
        write(wanted_configuration(facts, serve_clients(facts, changes).wishes, config).value());
    }
    void relate() {
        facts.relations = {
            {.endpoint = "db", .id = 5, .application = "shop", .own = {{"password", "secret"}}}};
        if (!name.starts_with(kClientPrefix)) facts.peers->own["user-of-db:5"] = name;
        run_hook();
    }
    void remove_relation() {
        facts.relations.clear();
        run_hook();
        facts.peers->own.clear();
    }
    void edit_without_hook(std::string_view fields) {
        JsonObject wanted = config;
        const std::string patch = fmt::format("pgherd: {{users: {{{}: {{{}}}}}}}", name, fields);
        merge_patch(wanted, parse_yaml(patch, "").value().as_object());
        write(std::move(wanted));
    }
    void edit(std::string_view fields) {
        edit_without_hook(fields);
        run_hook();
    }
    void follow(const RelatedSite& primary) {
        config["standby_cluster"] = JsonObject{};
        inherit_accounts(config, accounts_in_force(primary.config), {1});
        run_hook();
    }
    void take_over_from(RelatedSite& primary) {
        follow(primary);
        hand_over_accounts(primary.config);
        config.erase("standby_cluster");
        drop_ended_overrides(config, true);
        run_hook();
        primary.follow(*this);
    }
    UserWish user() const { return read_care(with_site_accounts(config)).value().users.at(name); }
    bool serves() const { return !user().absent && !user().password.empty() && !user().writes.empty(); }
};

// Paris has the relation, and Lyon has become the primary site.
struct RelationAtTwoSites : ::testing::TestWithParam<const char*> {
    RelatedSite paris{GetParam()}, lyon{GetParam()};

    RelationAtTwoSites() {
        paris.relate();
        lyon.take_over_from(paris);
    }
};

INSTANTIATE_TEST_SUITE_P(Names, RelationAtTwoSites, ::testing::Values("kim", "relation_id_5"));

TEST_P(RelationAtTwoSites, RemovedOnTheReplicaSiteLosesItsUserAtThePromotion) {
    paris.remove_relation();
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.user().absent);
    EXPECT_TRUE(account_differences(paris.config).empty());
}

TEST_P(RelationAtTwoSites, RemovedOnTheReplicaSiteAlsoLosesAnEditedUser) {
    lyon.edit("connections: 5, adopt: false");
    paris.remove_relation();
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.user().absent);
    lyon.take_over_from(paris);
    EXPECT_TRUE(lyon.user().absent);
}

TEST_P(RelationAtTwoSites, RemovedOnTheReplicaSiteSparesTheOtherSitesRelation) {
    paris.remove_relation();
    lyon.relate();
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.serves());
    lyon.remove_relation();
    lyon.take_over_from(paris);
    EXPECT_TRUE(lyon.user().absent);
}

TEST_P(RelationAtTwoSites, KeepsItsPrivilegesIfOnlyALimitIsSet) {
    lyon.edit("connections: 5");
    EXPECT_TRUE(lyon.serves());
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.serves());
    EXPECT_EQ(paris.user().connections, 5);
}

TEST_P(RelationAtTwoSites, KeepsItsLimitsThroughASuspension) {
    lyon.edit("login: false");
    paris.take_over_from(lyon);
    paris.edit("connections: 5");
    paris.remove_relation();
    paris.relate();
    EXPECT_FALSE(paris.user().login);
    EXPECT_EQ(paris.user().connections, 5);
}

TEST_P(RelationAtTwoSites, KeepsALimitWhenTheOtherSitesRelationIsRemoved) {
    lyon.relate();
    lyon.edit("login: false");
    lyon.remove_relation();
    paris.take_over_from(lyon);
    EXPECT_FALSE(paris.user().login);
}

TEST_P(RelationAtTwoSites, IsServedOnBothSitesIfItIsAddedAgainAfterADrop) {
    lyon.edit("absent: true");
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.user().absent);
    paris.remove_relation();
    paris.relate();
    lyon.take_over_from(paris);
    EXPECT_TRUE(lyon.serves());
}

TEST_P(RelationAtTwoSites, IsServedBesideTheEntryOfAnEarlierEdit) {
    lyon.edit("connections: 5");
    paris.take_over_from(lyon);
    paris.remove_relation();
    lyon.take_over_from(paris);
    lyon.relate();
    EXPECT_TRUE(lyon.serves());
}

TEST_P(RelationAtTwoSites, IsNotUnlockedByAnEditOnTheReplicaSite) {
    paris.take_over_from(lyon);
    paris.edit("login: false");
    lyon.take_over_from(paris);
    paris.edit("login: null");
    EXPECT_FALSE(paris.user().login);
}

TEST_P(RelationAtTwoSites, RemovedOnTheReplicaSiteLosesAUserThatThePrimarySiteNoLongerLists) {
    lyon.edit("connections: 5");
    JsonObject unlisted = lyon.config;
    unlisted["pgherd"].as_object().erase("users");
    lyon.write(unlisted);
    paris.remove_relation();
    paris.take_over_from(lyon);
    EXPECT_TRUE(paris.user().absent);
}

TEST_P(RelationAtTwoSites, CanBeLockedWhereItsUserReplacesAReleasedOne) {
    paris.remove_relation();
    lyon.relate();
    paris.take_over_from(lyon);
    paris.edit("login: false");
    EXPECT_FALSE(paris.user().login);
}

TEST_P(RelationAtTwoSites, LosesAnInheritedPrivilegeToAnEmptyList) {
    lyon.edit("connections: 5");
    lyon.edit("writes: []");
    EXPECT_TRUE(lyon.user().writes.empty());
}

TEST_P(RelationAtTwoSites, RemovedOnTheReplicaSiteLeavesItsRestrictionToTheNextOne) {
    lyon.edit("from: [10.0.0.0/8]");
    paris.remove_relation();
    paris.take_over_from(lyon);
    paris.relate();
    EXPECT_EQ(restrictions(paris.config, {}), (Restrictions{{GetParam(), {"10.0.0.0/8"}}}));
}

TEST_P(RelationAtTwoSites, CannotLogInAfterItsOwnSiteHasDroppedItsUser) {
    paris.take_over_from(lyon);
    paris.config["pgherd"].as_object().erase("databases");
    RelatedSite bare = paris, unlisted = paris;
    paris.edit("absent: true");
    EXPECT_FALSE(paris.user().login);
    bare.edit("absent: true, password: null, writes: null");
    EXPECT_FALSE(bare.user().login);
    unlisted.config.erase(kOwnRelationUsers);  // as a configuration that is replaced with an older file
    unlisted.edit("absent: true");
    EXPECT_FALSE(unlisted.user().login);
}

TEST_P(RelationAtTwoSites, StaysLockedIfItsRequestIsInvalidAtTheDrop) {
    paris.take_over_from(lyon);
    paris.config["pgherd"].as_object().erase("databases");
    paris.facts.relations.front().remote["database"] = "template1";
    paris.edit("absent: true, password: null");
    paris.relate();
    EXPECT_FALSE(paris.user().login);
}

TEST_P(RelationAtTwoSites, KeepsTheLimitsOfAUserThatTheOtherSiteHasDropped) {
    lyon.edit("login: false, connections: 5");
    lyon.edit("absent: true");
    paris.take_over_from(lyon);
    paris.remove_relation();
    paris.relate();
    EXPECT_FALSE(paris.user().login);
    EXPECT_EQ(paris.user().connections, 5);
}

TEST_P(RelationAtTwoSites, LeavesALockThatIsNamedIfTheOtherSiteReusesTheName) {
    paris.take_over_from(lyon);
    paris.edit("login: false");
    paris.remove_relation();
    lyon.take_over_from(paris);
    lyon.relate();
    paris.follow(lyon);
    EXPECT_EQ(std::ranges::count(account_differences(paris.config), "users." + paris.name), 1);
}

TEST_P(RelationAtTwoSites, StaysLockedIfTheSitesSwitchBetweenTheDropAndTheHook) {
    lyon.relate();
    lyon.config["pgherd"].as_object().erase("databases");
    lyon.edit_without_hook("absent: true");
    paris.take_over_from(lyon);
    lyon.take_over_from(paris);
    lyon.remove_relation();
    lyon.relate();
    EXPECT_FALSE(lyon.user().login);
}

TEST_P(RelationAtTwoSites, LosesASharedRoleThatThePrimarySiteHasDroppedJustBeforeItsLoss) {
    lyon.relate();
    lyon.config["pgherd"].as_object().erase("databases");
    lyon.edit_without_hook("absent: true");
    paris.follow(lyon);
    paris.config.erase("standby_cluster");
    paris.run_hook();
    EXPECT_TRUE(paris.user().absent);
}

TEST_P(RelationAtTwoSites, CanLogInAfterASuspensionUnderAnEarlierRelease) {
    paris.take_over_from(lyon);
    paris.remove_relation();
    put_user_names(paris.config, kOwnRelationUsers, {GetParam()});  // that release leaves the list as it is
    paris.run_hook();
    paris.relate();
    EXPECT_TRUE(paris.serves() && paris.user().login);
}

TEST_P(RelationAtTwoSites, StaysAtItsSiteWhenThatSiteHandsOver) {
    paris.take_over_from(lyon);
    hand_over_accounts(paris.config);
    paris.config["standby_cluster"] = JsonObject{};
    EXPECT_TRUE(shared_relation_users(paris.config).empty());
    paris.remove_relation();
    paris.config.erase("standby_cluster");  // the other site was never heard again
    EXPECT_TRUE(paris.user().absent);
}

TEST(RelationsOfBothSites, AreReportedOnTheReplicaSiteWhileTheyShareARole) {
    const std::vector<std::string> shared{"relation_id_5"};
    RelatedSite paris{"relation_id_5"}, lyon{"relation_id_5"};
    paris.relate();
    lyon.follow(paris);
    EXPECT_TRUE(shared_relation_users(lyon.config).empty());
    lyon.relate();
    EXPECT_EQ(shared_relation_users(lyon.config), shared);
    lyon.take_over_from(paris);
    EXPECT_EQ(shared_relation_users(paris.config), shared);
    EXPECT_TRUE(shared_relation_users(lyon.config).empty());

    paris.remove_relation();
    paris.name = "lee";
    paris.relate();
    paris.follow(lyon);
    EXPECT_TRUE(shared_relation_users(paris.config).empty());
    EXPECT_TRUE(account_differences(paris.config).empty());
    paris.take_over_from(lyon);
    EXPECT_EQ(account_differences(paris.config), std::vector<std::string>{"users.relation_id_5"});
}

TEST(RelationsOfBothSites, AreNotReportedIfNeitherMayLogIn) {
    for (const char* edit : {"login: false", "absent: true"}) {
        RelatedSite paris{"relation_id_5"}, lyon{"relation_id_5"};
        paris.relate();
        lyon.relate();
        paris.config["pgherd"].as_object().erase("databases");
        paris.edit_without_hook(edit);
        lyon.follow(paris);
        EXPECT_TRUE(shared_relation_users(lyon.config).empty()) << edit;
    }
}

TEST(RelationsOfBothSites, MayChooseTheSameName) {
    RelatedSite paris{"kim"}, lyon{"kim"};
    paris.relate();
    lyon.relate();
    lyon.follow(paris);
    EXPECT_TRUE(shared_relation_users(lyon.config).empty());
}

TEST(RelationAtASite, IsItsOwnAlthoughAnEarlierReleaseHasNotListedIt) {
    RelatedSite paris{"relation_id_5"};
    paris.relate();
    paris.config.erase(kRelationUsers);
    paris.config.erase(kOwnRelationUsers);
    paris.facts.relations.clear();
    paris.edit("connections: 5");
    EXPECT_TRUE(paris.user().absent);
}

}  // namespace
}  // namespace pgherd::charm
