#include "cluster/spec/site_accounts.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/spec/access.h"
#include "cluster/spec/client_rules.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/relation_users.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

using Keys = std::vector<std::string>;

JsonObject section_of(const std::string& yaml) {
    return parse_yaml(yaml, "").value().as_object();
}

struct AccountsSite {
    JsonObject config;

    explicit AccountsSite(const std::string& spec)
        : config{{kSiteStateKey, JsonObject{}}, {"pgherd", section_of(spec)}} {}
    void apply(const std::string& spec) {
        const JsonObject before = config;
        config["pgherd"] = section_of(spec);
        keep_restrictions(before, config);
        if (!config.contains("standby_cluster")) drop_ended_overrides(config, false);
    }
    // As the charm does, which lists the users of its relations in the same write.
    void relate(const std::string& spec, const boost::json::array& users) {
        const JsonObject before = config;
        config["pgherd"] = section_of(spec);
        config[kRelationUsers] = config[kOwnRelationUsers] = users;
        keep_restrictions(before, config);
    }
    void follow(const AccountsSite& primary, Lsn position = {1}) {
        config["standby_cluster"] = JsonObject{};
        inherit_accounts(config, accounts_in_force(primary.config), position);
    }
    void demote() {
        hand_over_accounts(config);
        config["standby_cluster"] = JsonObject{};
    }
    bool missed(const std::string& applied, Lsn applied_at = {100}) const {
        return missed_account_changes(config, applied, applied_at);
    }
    void promote(bool by_switchover = false) {
        config.erase("standby_cluster");
        drop_ended_overrides(config, by_switchover);
    }
    void take_over_from(AccountsSite& primary) {
        follow(primary);
        primary.demote();
        promote(true);
        primary.follow(*this);
    }
    JsonObject in_force() const { return object_or_empty(with_site_accounts(config), "pgherd"); }
    std::string digest() const { return accounts_digest(accounts_in_force(config)); }
};

constexpr const char* kOldSpec =
    "{users: {shop: {password: leaked}, bob: {password: leaked}}, databases: {reports: {absent: true}}}";
constexpr const char* kNewSpec =
    "{users: {shop: {password: fresh, from: [10.0.0.0/8]}, bob: {absent: true}, carol: {password: x}}, "
    "databases: {reports: {owner: shop}}, pg_hba: [host all eve all reject], tls: {required: true}}";

TEST(SiteAccounts, OfThePrimarySiteOutlastAPromotionAndTheOlderSpec) {
    const AccountsSite paris(kNewSpec);
    AccountsSite lyon(kOldSpec);
    lyon.follow(paris);
    lyon.promote();
    lyon.apply(kOldSpec);
    EXPECT_EQ(lyon.in_force(), section_of(kNewSpec));
    EXPECT_EQ(access_lines(lyon.config, {}), access_lines(paris.config, {}));
    EXPECT_EQ(client_rules(lyon.config).size(), 1);
    EXPECT_TRUE(encryption(lyon.config).required);
    EXPECT_EQ(account_differences(lyon.config),
              (Keys{"users.bob", "users.shop.from", "databases.reports", "pg_hba", "tls.required"}));
    EXPECT_TRUE(is_inherited_user(lyon.config, "carol"));
    EXPECT_FALSE(is_inherited_user(lyon.config, "bob"));

    lyon.apply(kNewSpec);
    EXPECT_TRUE(account_differences(lyon.config).empty());
    lyon.apply(kOldSpec);
    EXPECT_EQ(lyon.in_force(), section_of(kOldSpec));
}

TEST(SiteAccounts, AChangeAfterThePromotionTakesEffectWithoutRevivingOtherValues) {
    AccountsSite lyon("{users: {shop: {password: leaked}}}");
    lyon.follow(AccountsSite("{users: {shop: {password: fresh, from: [a]}}}"));
    lyon.promote();
    lyon.apply("{users: {shop: {password: leaked, connections: 5}}}");
    EXPECT_EQ(lyon.in_force(), section_of("{users: {shop: {password: fresh, from: [a], connections: 5}}}"));
    lyon.apply("{users: {shop: {absent: true}}}");
    EXPECT_EQ(lyon.in_force(), section_of("{users: {shop: {absent: true}}}"));
    EXPECT_TRUE(restrictions(lyon.config, {}).contains("shop"));
}

TEST(SiteAccounts, AnEditOnTheReplicaSiteIsNamedButNotAppliedAfterTheLossOfThePrimarySite) {
    const char* current = "{users: {shop: {password: fresh}}, databases: {reports: {}}}";
    AccountsSite lyon(current);
    lyon.follow(AccountsSite(current));
    lyon.apply(kOldSpec);
    lyon.promote();
    lyon.apply(kOldSpec);
    EXPECT_EQ(lyon.in_force(), section_of(current));
    EXPECT_EQ(account_differences(lyon.config),
              (Keys{"users.bob", "users.shop.password", "databases.reports"}));
    lyon.config[kSiteAccountsKey] = false;
    EXPECT_EQ(lyon.in_force(), section_of(kOldSpec));
}

TEST(SiteAccounts, WhatThePrimarySiteNoLongerListsIsNeitherCreatedNorDropped) {
    const char* own = "{users: {bob: {}}, databases: {reports: {absent: true}, stock: {}}}";
    AccountsSite paris("{users: {bob: {from: [a]}}}"), lyon(own);
    lyon.follow(paris);
    paris.apply("{databases: {stock: {absent: true}}}");
    lyon.follow(paris);
    EXPECT_EQ(account_differences(lyon.config), (Keys{"users.bob", "databases.reports", "databases.stock"}));
    lyon.promote();
    lyon.apply(own);
    EXPECT_EQ(lyon.in_force(), section_of("{users: {}, databases: {}}"));
    EXPECT_EQ(restrictions(lyon.config, {}), (Restrictions{{"bob", {"a"}}}));
}

TEST(SiteAccounts, AFormerSiteThatBecomesAStandbyClusterHasItsOwnRules) {
    AccountsSite lyon("{}");
    lyon.follow(AccountsSite("{}"));
    lyon.config.erase(kSiteStateKey);
    lyon.apply("{pg_hba: [host all eve all reject]}");
    EXPECT_EQ(client_rules(lyon.config).size(), 1);
}

TEST(SiteAccounts, ASiteThatIsBuiltFromAnOlderSpecRevivesNobody) {
    AccountsSite lyon("{users: {bob: {password: leaked}}}");
    lyon.follow(AccountsSite("{}"));
    lyon.promote();
    EXPECT_EQ(lyon.in_force(), section_of("{users: {}}"));
}

TEST(SiteAccounts, ChangesThatArrivedOnlyWithTheWalAreNoticed) {
    AccountsSite paris(kOldSpec), lyon(kOldSpec);
    lyon.follow(paris);
    const std::string heard = paris.digest();
    paris.apply(kNewSpec);
    lyon.promote();
    EXPECT_FALSE(lyon.missed(heard));
    EXPECT_FALSE(lyon.missed(""));
    EXPECT_TRUE(lyon.missed(paris.digest()));
    lyon.apply("{users: {unrelated: {}}}");
    EXPECT_TRUE(lyon.missed(paris.digest()));
    lyon.config[kSiteAccountsKey] = false;
    EXPECT_FALSE(lyon.missed(paris.digest()));
}

TEST(SiteAccounts, AReturnToEarlierOnesIsToldFromALaggingDatabase) {
    const AccountsSite earlier(kNewSpec), later(kOldSpec);
    AccountsSite lyon("{}");
    lyon.follow(earlier, {10});
    lyon.follow(later, {20});
    lyon.follow(later, {40});
    lyon.promote();
    EXPECT_FALSE(lyon.missed(earlier.digest(), {9}));
    EXPECT_TRUE(lyon.missed(earlier.digest(), {30}));
}

TEST(SiteAccounts, AFormerPrimarySiteRevivesNothingThatWasWithdrawnMeanwhile) {
    AccountsSite paris("{users: {bob: {password: leaked}}}");
    const AccountsSite lyon("{}");
    paris.demote();
    AccountsSite cut_off = paris;
    cut_off.promote();
    EXPECT_TRUE(cut_off.missed(lyon.digest()));

    paris.follow(lyon);
    paris.promote();
    paris.apply("{users: {bob: {password: older, connections: 5}}}");
    EXPECT_EQ(paris.in_force(), section_of("{users: {}}"));
    paris.apply("{}");
    paris.apply("{users: {bob: {password: fresh}}}");
    EXPECT_EQ(paris.in_force(), section_of("{users: {bob: {password: fresh}}}"));
}

TEST(SiteAccounts, NothingIsDroppedOnAnOrderThatNeitherTheSpecNorTheStatusShows) {
    AccountsSite lyon("{}");
    lyon.follow(AccountsSite("{users: {bob: {absent: true}}, databases: {reports: {absent: true}}}"));
    lyon.promote();
    EXPECT_EQ(lyon.in_force(), section_of("{users: {bob: {absent: true}}}"));
    EXPECT_EQ(account_differences(lyon.config), Keys{"users.bob"});
}

TEST(SiteAccounts, ASpecThatContradictsTheInheritedOnesIsRefused) {
    AccountsSite lyon("{}");
    lyon.follow(AccountsSite("{users: {carol: {reads: [reports]}}, databases: {reports: {}}}"));
    lyon.promote();
    const JsonObject before = lyon.config;
    lyon.apply("{databases: {reports: {absent: true}}}");
    EXPECT_FALSE(check_new_care(lyon.config, before));
    lyon.apply("{users: {carol: {}}, databases: {reports: {absent: true}}}");
    EXPECT_TRUE(check_new_care(lyon.config, before));
}

TEST(SiteAccounts, TheUserOfARemovedRelationIsNotInheritedBack) {
    const char* own = "{users: {relation_id_5: {absent: true}}}";
    AccountsSite paris(own);
    paris.follow(AccountsSite("{users: {relation_id_5: {password: x}}}"));
    paris.promote();
    EXPECT_EQ(paris.in_force(), section_of(own));
}

TEST(SiteAccounts, EachSiteKeepsTheUsersOfItsOwnRelations) {
    const char* own = "{users: {relation_id_5: {password: lyon}}, databases: {shop: {owner: relation_id_5}}}";
    AccountsSite lyon(own);
    lyon.follow(
        AccountsSite("{users: {relation_id_5: {absent: true}}, databases: {shop: {owner: relation_id_7}}}"));
    EXPECT_TRUE(account_differences(lyon.config).empty());
    lyon.promote();
    EXPECT_EQ(lyon.in_force(), section_of(own));
}

TEST(SiteAccounts, EachSiteKeepsTheUsersWhoseNamesItsRelationsHaveChosen) {
    const char* own =
        "{users: {kim: {password: lyon, adopt: false}, lee: {adopt: false}}, databases: {shop: {owner: "
        "kim}}}";
    AccountsSite paris("{users: {kim: {password: paris, adopt: false}}}"), lyon(own);
    paris.config[kRelationUsers] = boost::json::array{"kim"};
    lyon.follow(paris);
    const JsonObject unmarked = lyon.config;  // as version 0.3 has written it
    lyon.config[kRelationUsers] = boost::json::array{"kim", "lee"};
    keep_restrictions(unmarked, lyon.config);
    EXPECT_TRUE(account_differences(lyon.config).empty());
    lyon.promote();
    EXPECT_EQ(lyon.in_force(), section_of(own));
}

TEST(SiteAccounts, AChosenNameDoesNotHideAUserThatAnAdministratorHasListedOnThePrimarySite) {
    const char* own = "{users: {bob: {password: lyon, reads: [shop], adopt: false}}}";
    for (const char* theirs : {"{users: {bob: {password: paris, reads: [shop], from: [10.0.0.0/8]}}}",
                               "{users: {bob: {password: paris, adopt: false}}}", own}) {
        SCOPED_TRACE(theirs);
        AccountsSite lyon(own);
        lyon.config[kRelationUsers] = boost::json::array{"bob"};
        lyon.follow(AccountsSite(theirs));
        EXPECT_EQ(lyon.in_force(), section_of(theirs));
        EXPECT_EQ(account_differences(lyon.config), Keys{"users.bob"});
        lyon.apply("{users: {bob: {password: later, reads: [shop], adopt: false}}}");
        lyon.promote();
        lyon.apply("{users: {bob: {password: latest, reads: [shop], adopt: false}}}");
        EXPECT_EQ(lyon.in_force(), section_of(theirs));
        EXPECT_FALSE(is_relation_user(accounts_in_force(lyon.config), "bob"));

        const JsonObject related = lyon.config;
        lyon.config["pgherd"] = section_of("{users: {bob: {absent: true, adopt: false}}}");
        lyon.config.erase(kRelationUsers);
        keep_restrictions(related, lyon.config);
        EXPECT_EQ(lyon.in_force(), section_of(theirs));
    }
}

TEST(SiteAccounts, AUserThatWasInheritedFromARelationReturnsToThatRelation) {
    AccountsSite paris(
        "{users: {kim: {password: old, adopt: false}, lee: {adopt: false}, bob: {adopt: false}}}");
    paris.config[kRelationUsers] = boost::json::array{"kim", "lee"};
    AccountsSite lyon("{}");
    lyon.follow(paris);
    lyon.apply("{users: {lee: {}}}");
    EXPECT_FALSE(is_inherited_from_administrator(lyon.config, "kim"));
    EXPECT_TRUE(is_inherited_from_administrator(lyon.config, "bob"));

    paris.demote();
    lyon.promote(true);
    const char* later =
        "{users: {kim: {password: new, adopt: false}, lee: {password: new, adopt: false}, bob: {adopt: "
        "false}}}";
    paris.apply(later);
    paris.follow(lyon);
    EXPECT_EQ(paris.in_force(), section_of(later));
}

TEST(SiteAccounts, AChosenNameLiftsNoRestrictionOfThePrimarySite) {
    for (const char* later : {"{users: {bob: {adopt: false, from: [a]}}}", "{}"}) {
        AccountsSite paris("{users: {bob: {from: [a]}}}"), lyon("{users: {bob: {adopt: false}}}");
        lyon.config[kRelationUsers] = boost::json::array{"bob"};
        paris.apply(later);
        lyon.follow(paris);
        EXPECT_EQ(restrictions(lyon.config, {}), (Restrictions{{"bob", {"a"}}})) << later;
        lyon.promote();
        lyon.apply("{users: {bob: {password: later, adopt: false}}}");
        EXPECT_EQ(restrictions(lyon.config, {}), (Restrictions{{"bob", {"a"}}})) << later;
        paris.follow(lyon);
        EXPECT_EQ(restrictions(paris.config, {}), (Restrictions{{"bob", {"a"}}})) << later;
    }
}

TEST(SiteAccounts, AChosenNameThatEitherSiteHasReleasedIsNoDifference) {
    AccountsSite lyon("{users: {kim: {absent: true, adopt: false}}}");
    lyon.follow(AccountsSite("{users: {lee: {absent: true, adopt: false}}}"));
    EXPECT_EQ(account_differences(lyon.config), Keys{});
}

TEST(SiteAccounts, AnInheritedUserThatGetsListedKeepsItsLimitsButNotItsPrivileges) {
    AccountsSite lyon("{}");
    lyon.follow(AccountsSite("{users: {bob: {password: old, from: [a], rights: [superuser]}}}"));
    lyon.promote();
    lyon.apply("{users: {bob: {password: new}}}");
    EXPECT_EQ(lyon.in_force(), section_of("{users: {bob: {password: new, from: [a]}}}"));
    EXPECT_EQ(account_differences(lyon.config), Keys{"users.bob.from"});
}

// Paris has a relation with an application. Lyon has become the primary site.
struct InheritedRelationUser : ::testing::TestWithParam<const char*> {
    AccountsSite paris{"{}"}, lyon{"{}"};

    InheritedRelationUser() {
        paris.relate(by_charm("password: leaked"), {GetParam()});
        lyon.take_over_from(paris);
    }
    static std::string spec(std::string_view fields) {
        return fmt::format("{{users: {{{}: {{{}}}}}}}", GetParam(), fields);
    }
    static std::string by_charm(const std::string& fields) {
        return spec(is_relation_user({}, GetParam()) ? fields : fields + ", adopt: false");
    }
};

INSTANTIATE_TEST_SUITE_P(Names, InheritedRelationUser, ::testing::Values("kim", "relation_id_5"));

TEST_P(InheritedRelationUser, KeepsEveryEditThroughFurtherSwitchovers) {
    for (const char* edit :
         {"login: false", "connections: 0", "from: [a]", "password: fresh", "reads: [x]", "absent: true"}) {
        SCOPED_TRACE(edit);
        AccountsSite first = paris, second = lyon;
        second.apply(spec(edit));
        const JsonObject edited = second.in_force();
        first.take_over_from(second);
        EXPECT_EQ(first.in_force(), edited);
        EXPECT_FALSE(account_differences(first.config).empty());
        second.take_over_from(first);
        EXPECT_EQ(second.in_force(), edited);
    }
}

TEST_P(InheritedRelationUser, StaysDroppedAfterItsEntryIsRemoved) {
    lyon.apply(spec("absent: true"));
    lyon.apply("{}");
    paris.take_over_from(lyon);
    EXPECT_EQ(paris.in_force(), section_of("{users: {}}"));
    paris.config[kSiteAccountsKey] = false;
    EXPECT_EQ(paris.in_force(), section_of(by_charm("password: leaked")));
}

TEST_P(InheritedRelationUser, StaysDroppedByASiteThatHasForgottenItsOverrides) {
    paris.config["pgherd"].as_object()["databases"] = JsonObject{{"shop", JsonObject{{"owner", GetParam()}}}};
    lyon.config[kSiteAccountsKey] = false;
    lyon.apply(spec("absent: true"));
    paris.take_over_from(lyon);
    const Care care = read_care(with_site_accounts(paris.config)).value();
    EXPECT_TRUE(care.users.at(GetParam()).absent);
    EXPECT_EQ(care.databases.at("shop").owner, "");
}

TEST_P(InheritedRelationUser, IsDroppedWithItsRelationAfterAnEdit) {
    lyon.apply(spec("from: [a]"));
    paris.take_over_from(lyon);
    paris.relate(by_charm("absent: true"), {});
    lyon.take_over_from(paris);
    EXPECT_EQ(lyon.in_force(), section_of(by_charm("absent: true")));
}

TEST_P(InheritedRelationUser, KeepsItsLimitsIfBothSitesHaveARelationOfThatName) {
    lyon.relate(by_charm("password: lyon"), {GetParam()});
    lyon.apply(by_charm("password: lyon, login: false"));
    paris.take_over_from(lyon);
    EXPECT_EQ(paris.in_force(), section_of(by_charm("password: leaked, login: false")));
}

TEST_P(InheritedRelationUser, KeepsItsLimitsIfANewRelationTakesItsName) {
    paris.take_over_from(lyon);
    paris.apply(by_charm("password: leaked, login: false"));
    lyon.take_over_from(paris);
    lyon.relate(by_charm("password: lyon"), {GetParam()});
    EXPECT_EQ(lyon.in_force(), section_of(by_charm("password: lyon, login: false")));
}

}  // namespace
}  // namespace pgherd
