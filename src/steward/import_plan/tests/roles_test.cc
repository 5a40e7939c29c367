#include "steward/import_plan/roles.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "steward/import_plan/settings.h"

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

std::string gains(const RolePlan& plan) {
    std::vector<std::string> names;
    for (const Difference& one : compare_roles({}, {}, plan)) names.push_back(one.name);
    return join(names, "; ");
}

TEST(Roles, ASettingStaysText) {
    EXPECT_EQ(with_setting("ALTER", "app.x=it's, a=b"), R"(ALTER SET "app.x" = 'it''s, a=b')");
    EXPECT_EQ(with_setting("ALTER", R"(search_path="$user", public, "a, ""b""")"),
              R"(ALTER SET "search_path" = '$user', 'public', 'a, "b"')");
    EXPECT_EQ(with_setting("ALTER", R"(search_path="")"), R"(ALTER SET "search_path" = '')");
}

TEST(Roles, NewSuperusersAreNamed) {
    const RolePlan plan = plan_roles(with_cluster({{"app", {.attributes = "NOLOGIN NOSUPERUSER"}},
                                                   {"dba", {.attributes = "NOLOGIN SUPERUSER"}},
                                                   {"postgres", {.attributes = "LOGIN SUPERUSER"}}}));
    EXPECT_EQ(plan.findings.back().text, "these roles become superusers of the whole cluster: dba");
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
    EXPECT_EQ(join(plan.at_cutover, "; "), R"(GRANT "pg_monitor" TO "app" WITH ADMIN OPTION)");
}

TEST(Roles, ThoseOfAManagedServiceCannotLogIn) {
    const RolePlan plan =
        plan_roles(with_cluster({{"rdsadmin", {.attributes = "LOGIN SUPERUSER", .login = true}}}));
    EXPECT_EQ(plan.statements.front(), R"(CREATE ROLE "rdsadmin" NOLOGIN)");
    EXPECT_FALSE(plan.created.at("rdsadmin").awaits_password);
}

TEST(Roles, OneThatOnlyResemblesThoseOfAServiceIsTheUsers) {
    for (const char* name : {"azure_functions", "rds_app", "cloudsql_reader"})
        EXPECT_TRUE(script(plan_roles(with_cluster({{name, {.attributes = "LOGIN", .login = true}}})))
                        .contains("\" LOGIN"))
            << name;
}

TEST(Roles, APasswordThatTheSourceHasRemovedIsRemoved) {
    RoleFacts facts = with_cluster({{"app", {.password = "SCRAM-1"}}, {"certified", {.password = ""}}});
    facts.created = plan_roles(facts).created;
    facts.cluster["app"] = {.password = "SCRAM-1"};
    facts.cluster["certified"] = {.password = "SCRAM-by-hand"};
    facts.source["app"].password = "";
    facts.source["certified"].comment = "changed";
    const std::string statements = script(plan_roles(facts));
    EXPECT_TRUE(statements.contains(R"(ALTER ROLE "app"  PASSWORD NULL;)"));
    EXPECT_TRUE(statements.contains(R"(ALTER ROLE "certified" ;)"));
}

TEST(Roles, APasswordThatTheSourceHasReplacedDoesNotStayValid) {
    RoleFacts facts = with_cluster({{"app", {.password = "SCRAM-1"}},
                                    {"importer", {.known_password = "SCRAM-a", .given_password = "old"}}});
    facts.created = plan_roles(facts).created;
    facts.cluster["app"] = {.password = "SCRAM-1"};
    facts.cluster["importer"] = {.password = "SCRAM-a"};
    facts.source["importer"].known_password = "SCRAM-with-another-salt";
    EXPECT_EQ(script(plan_roles(facts)), "");

    facts.source["app"].password = "md5abc";
    facts.source["importer"] = {.known_password = "SCRAM-b", .given_password = "new"};
    EXPECT_TRUE(script(plan_roles(facts)).contains(R"("app"  PASSWORD 'md5abc')"));
    EXPECT_TRUE(script(plan_roles(facts)).contains(R"("importer"  PASSWORD 'SCRAM-b')"));
}

TEST(Roles, AGroupThatBothSidesHaveWidensNobodysAccessUnnoticed) {
    RoleFacts facts =
        with_cluster({{"readers", {}}, {"app", {}}, {"clerk", {.groups = {{"app", ""}, {"readers", ""}}}}});
    facts.cluster["app"] = {};
    facts.cluster["readers"] = {.other_database = "payroll"};
    facts.cluster["intern"] = {.groups = {"pg_monitor", "readers"}};
    const RolePlan plan = plan_roles(facts);
    EXPECT_EQ(gains(plan), "membership of clerk in readers; membership of intern in readers");
    EXPECT_TRUE(script(plan).ends_with(R"(IS ''; GRANT "app" TO "clerk")"));

    facts.created = plan.created;
    facts.cluster["clerk"] = {.groups = {"app"}};
    facts.cluster["readers"].other_database.clear();
    EXPECT_EQ(join(plan_roles(facts).at_cutover, "; "), R"(GRANT "readers" TO "clerk")");
}

TEST(Roles, OneThatBothSidesHaveChangesNowhereElseUnnoticed) {
    const SourceRole role{.settings = {"a.new=1", "a.other=1", "a.same=1"},
                          .privileges = {"SET ON PARAMETER x"}};
    RoleFacts facts = with_cluster({{"here", role}, {"shared", role}});
    facts.cluster["here"] = {.settings = {"a.other=2", "a.same=1"}};
    facts.cluster["shared"] = {.settings = {"a.other=2", "a.same=1"}, .other_database = "payroll"};
    EXPECT_EQ(gains(plan_roles(facts)),
              "setting a.other of role here; privilege SET ON PARAMETER x for shared; setting a.new of role "
              "shared; setting a.other of role shared");
}

TEST(Roles, TheGroupOfADatabaseKeepsItsMembersAndIsNamedIfTheDatabaseIsRenamed) {
    const SourceRole by_hand{.groups = {{"pgherd_blog_reads", ""}, {"pgherd_shop_reads", ""}}};
    SourceRole by_spec = by_hand;
    by_spec.groups_of_spec = {"pgherd_shop_reads"};
    RoleFacts facts = with_cluster({{"alice", by_spec},
                                    {"bob", by_hand},
                                    {"report", by_spec},
                                    {"pgherd_blog_reads", {}},
                                    {"pgherd_shop_reads", {.group_of = Database{"shop", "shop"}}}});
    facts.cluster["bob"] = facts.cluster["report"] = facts.cluster["pgherd_shop_reads"] = {};
    const RolePlan plan = plan_roles(facts);
    EXPECT_EQ(join(plan.at_cutover, "; "),
              R"(GRANT "pgherd_shop_reads" TO "alice"; GRANT "pgherd_shop_reads" TO "bob")");
    EXPECT_FALSE(script(plan).contains(R"(GRANT "pgherd_blog_reads")"));
    EXPECT_EQ(plan.findings.back().text, "these memberships are not imported: report in pgherd_shop_reads");
    EXPECT_EQ(gains(plan), "");

    facts.source["pgherd_shop_reads"].group_of = Database{"shop", "store"};
    EXPECT_EQ(gains(plan_roles(facts)), "role pgherd_shop_reads");
}

TEST(Roles, DifferOnlyWhereNobodyHasMeantIt) {
    const auto role = [](std::string attributes, std::string login = "LOGIN") {
        return Item{.aspects = {{"attributes", std::move(attributes)}, {"login", std::move(login)}}};
    };
    const Inventory source{{"role postgres", role("NOSUPERUSER")},
                           {"role app", role("")},
                           {"role leaver", role("")},
                           {"role rdsadmin", role("SUPERUSER")},
                           {"role importer", role("")},
                           {"membership of app in postgres", {.part_of = "role app"}},
                           {"membership of importer in postgres", {.part_of = "role importer"}},
                           {"setting work_mem of role ALL", {}}};
    const Inventory cluster{{"role postgres", role("SUPERUSER")},
                            {"role app", role("")},
                            {"role leaver", role("", "NOLOGIN")},
                            {"role rdsadmin", role("", "NOLOGIN")},
                            {"role importer", role("")},
                            {"role analyst", role("")},
                            {"membership of analyst in pg_monitor", {.part_of = "role analyst"}},
                            {"membership of app in pg_read_all_data", {.part_of = "role app"}},
                            {"setting work_mem of role app", {.part_of = "role app"}}};
    std::vector<std::string> names;
    for (const Difference& one : compare_roles(
             source, cluster, {.created = {{"leaver", {.awaits_password = true}}}, .importer = "importer"}))
        names.push_back(one.name);
    EXPECT_EQ(join(names, "; "),
              "membership of app in postgres; role postgres; setting work_mem of role ALL; membership of app "
              "in pg_read_all_data");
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
