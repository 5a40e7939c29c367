#include "cluster/spec/password_plan.h"

#include <gtest/gtest.h>

#include "cluster/spec/site_accounts.h"

namespace pgherd {
namespace {

using enum MissingPassword;

JsonObject with_two_users() {
    return parse_json_object(R"({"pgherd": {"users": {"bare": {}, "set": {"password": "SCRAM-SHA-256$x"}}}})")
        .value();
}

JsonObject with_key(JsonObject config, const char* key) {
    config[key] = JsonObject{};
    return config;
}

TEST(PasswordPlan, GeneratesForANewClusterUnlessItsDataHasUsers) {
    EXPECT_EQ(PasswordPlan().of("new"), generate);
    EXPECT_EQ(PasswordPlan().of("new", {.keeps_existing = true}), keep);
    Care replica;
    replica.site.link_file = "link";
    EXPECT_EQ(PasswordPlan(replica, {}).of("new"), keep);
}

TEST(PasswordPlan, ReplacesAPasswordOnlyIfThePlatformMay) {
    const PasswordPlan plan({}, with_two_users());
    EXPECT_EQ(plan.of("set"), generate);
    EXPECT_EQ(plan.of("bare"), generate);
    EXPECT_EQ(plan.of("set", {.replaces = false}), keep);
    EXPECT_EQ(plan.of("bare", {.replaces = false}), generate_if_none);
    EXPECT_EQ(plan.of("new", {.replaces = false}), generate);
}

TEST(PasswordPlan, GeneratesNothingOnAReplicaSite) {
    const PasswordPlan plan({}, with_key(with_key(with_two_users(), kSiteStateKey), "standby_cluster"));
    for (const char* user : {"set", "bare", "new"}) EXPECT_EQ(plan.of(user), keep) << user;
}

TEST(PasswordPlan, LeavesTheOtherSitesPasswordsAloneAfterAPromotionAndARemoval) {
    Care wanted;
    wanted.site.link_file = "link";
    JsonObject removed = with_two_users();
    inherit_accounts(removed,
                     parse_json_object(R"({"pgherd": {"users": {"theirs": {}, "bare": {}}}})").value(), {});
    EXPECT_EQ(PasswordPlan(wanted, removed).of("new"), generate_if_none);
    drop_ended_overrides(removed, true);
    for (const JsonObject& config : {with_key(removed, kSiteStateKey), removed}) {
        const PasswordPlan plan(wanted, config);
        EXPECT_EQ(plan.of("bare"), generate_if_none);
        EXPECT_EQ(plan.of("theirs"), keep);
        EXPECT_EQ(plan.of("set"), keep);
        EXPECT_EQ(plan.of("new"), generate);
        EXPECT_EQ(plan.of("new", {.asks_server = true}), generate_if_none);
    }
}

}  // namespace
}  // namespace pgherd
