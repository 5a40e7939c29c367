// What an instance's files become.
#include "platform/adopt/carried.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::adopt {
namespace {

using Entries = std::vector<std::string>;

TEST(Carried, SettingsKeepTheirValuesAndLoseTheirPlaces) {
    const std::string odd = "it's \\n a\nfsync = off";
    const postgres::ConfFiles conf{.settings = {{"data_directory", {"/x"}}, {"my.text", {odd}}}};
    const Entries lines = split(carried_settings(conf, "a\nb"), '\n');
    ASSERT_EQ(lines.size(), 3U);
    EXPECT_EQ(postgres::parse_conf_line(lines[1]).value_or(postgres::ConfLine{}).value, odd);
}

TEST(Carried, EntriesLoseCommentsAndLineBreaksOutsideOfQuotes) {
    EXPECT_EQ(entries_in("# all\nhost  \"a  #@b\"\tall \\\n ::1/128 md5 # mine\r\n\nmap a@b c", "f"),
              (Entries{"host \"a  #@b\" all ::1/128 md5", "map a@b c"}));
}

TEST(Carried, AnEntryThatNeedsAnotherFileIsRefusedWithItsPlace) {
    for (const std::string line : {"local all @admins peer", "local a,@b all peer", "include_dir more"}) {
        const auto entries = entries_in("local all all peer\n" + line, "f");
        ASSERT_FALSE(entries) << line;
        EXPECT_TRUE(entries.error().message.starts_with("f:2 "));
    }
}

TEST(Carried, TheSuperuserGetsARuleOnlyIfNoneTakesItsPassword) {
    const auto first = [](const std::string& rule) {
        return added_rules({}, {rule}, {"10.0.0.0/24"})->before.front();
    };
    EXPECT_TRUE(first("host all all 127.0.0.1/32 md5").starts_with("host replication"));
    for (const char* rule : {"host all all 127.0.0.1/32 ident", "local all all peer",
                             "host all all all reject\nhost all all all md5"})
        EXPECT_TRUE(first(rule).starts_with("host all \"postgres\" 127.0.0.1/32")) << rule;
}

TEST(Carried, ANetworkIsNothingButANetwork) {
    EXPECT_TRUE(added_rules({}, {}, {"fd00::/64", "10.0.0.1/32"}));
    EXPECT_FALSE(added_rules({}, {}, {}));
    for (const char* network : {"10.0.0.0", "10.0.0.0/33", "all", "10.0.0.0/8 trust #"})
        EXPECT_FALSE(added_rules({}, {}, {network})) << network;
}

}  // namespace
}  // namespace pgherd::adopt
