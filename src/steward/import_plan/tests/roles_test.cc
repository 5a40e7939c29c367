#include "steward/import_plan/roles.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

RoleFacts with_cluster(std::map<std::string, SourceRole> source) {
    return {.source = std::move(source),
            .cluster = {{"postgres", {.superuser = true}}, {"boss", {.superuser = true}}, {"pg_monitor", {}}},
            .reserved = {"postgres", "replicator"}};
}

std::string script(const RolePlan& plan) {
    return join(plan.statements, "; ");
}

TEST(Roles, ASettingStaysText) {
    EXPECT_EQ(set_clause("app.x=it's, a=b"), R"(SET "app.x" = 'it''s, a=b')");
    EXPECT_EQ(set_clause(R"(search_path="$user", public, "a, ""b""")"),
              R"(SET "search_path" = '$user', 'public', 'a, "b"')");
    EXPECT_EQ(set_clause(R"(search_path="")"), R"(SET "search_path" = '')");
}

TEST(Roles, NobodyJoinsASuperuserOrAnAgentOfTheCluster) {
    const RolePlan plan =
        plan_roles(with_cluster({{"app",
                                  {.groups = {{"boss", ""},
                                              {"pg_monitor", "ADMIN OPTION"},
                                              {"pg_later", ""},
                                              {"postgres", ""},
                                              {"replicator", ""}}}},
                                 {"postgres", {.attributes = "NOSUPERUSER", .settings = {"role=app"}}},
                                 {"replicator", {}},
                                 {"boss", {}}}));
    EXPECT_EQ(
        script(plan),
        R"(CREATE ROLE "app" ; COMMENT ON ROLE "app" IS ''; GRANT "pg_monitor" TO "app" WITH ADMIN OPTION)");
    EXPECT_TRUE(plan.at_cutover.empty());
    EXPECT_TRUE(plan.findings.back().text.ends_with(
        "app in boss, app in pg_later, app in postgres, app in replicator"));
}

TEST(Roles, ThoseOfAManagedServiceCannotLogIn) {
    const RolePlan plan =
        plan_roles(with_cluster({{"rdsadmin", {.attributes = "LOGIN SUPERUSER", .login = true}}}));
    EXPECT_EQ(plan.statements.front(), R"(CREATE ROLE "rdsadmin" NOLOGIN)");
    EXPECT_FALSE(plan.created.at("rdsadmin").awaits_password);
}

TEST(Roles, APasswordIsAwaitedIfItIsUnreadableOrMd5) {
    const RolePlan plan = plan_roles(with_cluster({{"hidden", {.login = true}},
                                                   {"old", {.login = true, .password = "md5abc"}},
                                                   {"importer", {.login = true, .known_password = "SCRAM-1"}},
                                                   {"certified", {.login = true, .password = ""}},
                                                   {"group", {}}}));
    std::vector<std::string> awaited;
    for (const auto& [name, role] : plan.created)
        if (role.awaits_password) awaited.push_back(name);
    EXPECT_EQ(join(awaited, " "), "hidden old");
    EXPECT_TRUE(script(plan).contains(R"("importer"  PASSWORD 'SCRAM-1')"));
}

TEST(Roles, OnlyAChangeOnTheSourceChangesAnImportedRole) {
    RoleFacts facts = with_cluster(
        {{"app", {.attributes = "LOGIN", .password = "md5abc", .groups = {{"pg_monitor", ""}}}}});
    facts.created = plan_roles(facts).created;
    facts.cluster["app"] = {.password = "SCRAM-by-hand", .groups = {"pg_monitor"}};
    EXPECT_EQ(script(plan_roles(facts)), "");

    facts.source["app"].groups.clear();
    EXPECT_TRUE(script(plan_roles(facts)).ends_with(R"(REVOKE "pg_monitor" FROM "app")"));
    EXPECT_FALSE(script(plan_roles(facts)).contains("PASSWORD"));
    facts.source.clear();
    EXPECT_EQ(script(plan_roles(facts)), R"(ALTER ROLE "app" NOLOGIN)");
}

TEST(Roles, OneThatTheClusterHadGetsItsSettingsOnlyAtTheCutover) {
    RoleFacts facts = with_cluster(
        {{"app", {.attributes = "SUPERUSER", .password = "SCRAM-1", .settings = {"work_mem=1MB"}}}});
    facts.cluster["app"] = {};
    const RolePlan plan = plan_roles(facts);
    EXPECT_EQ(script(plan), "");
    EXPECT_EQ(join(plan.at_cutover, "; "), R"(ALTER ROLE "app" SET "work_mem" = '1MB')");
}

}  // namespace
}  // namespace pgherd::importing
