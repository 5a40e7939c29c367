// What psql gets from `ctl psql`.
#include "cli/ctl/psql_call.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

TEST(PsqlCall, OptionsOfCtlMayStandAmongThoseOfPsql) {
    const auto apart = [](const char* words) { return join(with_psql_words_apart(split(words, ' ')), " "); };
    EXPECT_EQ(apart("-c x --dir d shop -m a --scope=s"), "--dir d -m a --scope=s -- -c x shop");
    EXPECT_EQ(apart("-At -- --help -m"), "-- -At --help -m");
    EXPECT_EQ(apart("shop --dir"), "--dir");
}

TEST(PsqlCall, TheEnvironmentLeadsToTheMemberAndHasNoPassword) {
    const Member member{.conn_url = "postgres://db1:5433/postgres"};
    const Credentials login{.username = "a:b",
                            .password = "c\\",
                            .options = {{"channel_binding", "require"}, {"sslpassword", "x"}}};
    const Environment wanted{{"PGHOST", "db1"},          {"PGPORT", "5433"},
                             {"PGUSER", "a:b"},          {"PGDATABASE", "shop"},
                             {"PGCONNECT_TIMEOUT", "5"}, {"PGCHANNELBINDING", "require"}};
    EXPECT_EQ(psql_environment({{"PGHOSTADDR", "127.0.0.9"}, {"PGPORT", "1"}, {"PGDATABASE", "shop"}}, member,
                               login),
              wanted);
    EXPECT_EQ(password_line(member, login), "db1:5433:*:a\\:b:c\\\\\n");
}

}  // namespace
}  // namespace pgherd::ctl
