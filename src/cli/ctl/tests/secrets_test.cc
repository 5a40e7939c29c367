// What must not stand in a report.
#include "cli/ctl/secrets.h"

#include <gtest/gtest.h>

namespace pgherd::ctl {
namespace {

TEST(Secrets, AreHiddenByName) {
    const auto json = *parse_json(
        R"({"password":"x","password_file":"/p","deep":[{"api_token":"t","port":1}],"password_encryption":"md5"})");
    EXPECT_EQ(to_text(without_secrets(json)),
              R"-({"password":"(hidden)","password_file":"/p","deep":[{"api_token":"(hidden)","port":1}],)-"
              R"-("password_encryption":"md5"})-");
}

TEST(Secrets, ThatAreHashesAreHiddenUnderAnyName) {
    EXPECT_EQ(without_secrets(Json(JsonObject{{"value", "SCRAM-SHA-256$4096:a$b:c"}})),
              Json(JsonObject{{"value", "(hidden)"}}));
}

TEST(Secrets, AreHiddenInTexts) {
    const std::pair<const char*, const char*> texts[] = {
        {"host=a password='x \\' y' port=1", "host=a password=(hidden) port=1"},
        {"PGPASSWORD=x psql -h a", "PGPASSWORD=(hidden) psql -h a"},
        {"password= x", "password= x"},
        {"passfile=/a/pgpass", "passfile=/a/pgpass"},
        {"postgres://u:x@h:5432/d and http://h:80/p", "postgres://u:(hidden)@h:5432/d and http://h:80/p"},
        {"ALTER ROLE a PASSWORD 'x''y' VALID UNTIL 'z'", "ALTER ROLE a PASSWORD (hidden) VALID UNTIL 'z'"},
        {"FATAL:  password authentication failed", "FATAL:  password authentication failed"},
        {"a = b", "a = b"}};
    for (const auto& [text, expected] : texts) EXPECT_EQ(without_secrets(std::string_view(text)), expected);
}

}  // namespace
}  // namespace pgherd::ctl
