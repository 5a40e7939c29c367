#include "steward/policy/pooler_login.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

const PoolerRole kGroup{.name = "p"};

std::string statements(const std::string& login, const std::vector<PoolerRole>& there) {
    return join(
        pooler_role_statements({.group = "p", .login = login, .verifier = "SCRAM", .later = "noon"}, there),
        "; ");
}

TEST(PoolerLogin, BelongsToAGroupThatCannotLogIn) {
    const std::string text = statements("p_1", {});
    EXPECT_TRUE(text.starts_with("CREATE ROLE \"p\" NOLOGIN ")) << text;
    EXPECT_TRUE(text.ends_with(" PASSWORD 'SCRAM' IN ROLE \"p\"")) << text;
    EXPECT_EQ(statements("p_1", {{.name = "p", .can_log_in = true}, {.name = "p_1", .can_log_in = true}}),
              "ALTER ROLE \"p\" NOLOGIN PASSWORD NULL");
}

TEST(PoolerLogin, LeavesAFormerOneGoodForAWhileAndThenDropsIt) {
    const PoolerRole current{.name = "p_2"};
    EXPECT_EQ(next_pooler_login("p", {kGroup, {.name = "p_1"}, {.name = "p_3"}}), "p_2");
    EXPECT_EQ(statements("p_2", {kGroup, current, {.name = "p_1"}}), "ALTER ROLE \"p_1\" VALID UNTIL 'noon'");
    EXPECT_EQ(statements("p_2", {kGroup, current, {.name = "p_1", .ends = true}}), "");
    EXPECT_EQ(statements("p_2", {kGroup, current, {.name = "p_1", .ends = true, .over = true}}),
              "DROP ROLE \"p_1\"");
}

TEST(PoolerLogin, IsNotTakenForAGroupOfADatabaseThatIsCalledPooler) {
    const std::string query = pooler_roles_query("pgherd_pooler");
    EXPECT_NE(query.find("rolname ~ '^pgherd_pooler(_[0-9]+)?$'"), std::string::npos) << query;
}

TEST(PoolerLogin, LastsAgainWhenItsPasswordHasComeBack) {
    EXPECT_EQ(statements("p_1", {kGroup, {.name = "p_1", .ends = true}, {.name = "p_2"}}),
              "ALTER ROLE \"p_1\" VALID UNTIL 'infinity'; ALTER ROLE \"p_2\" VALID UNTIL 'noon'");
}

}  // namespace
}  // namespace pgherd::care
