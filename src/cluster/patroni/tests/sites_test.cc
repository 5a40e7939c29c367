// The site's state in the configuration, the link, and the accounts that a site takes over.
#include <gtest/gtest.h>

#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"

namespace pgherd {
namespace {

SiteState replica_site() {
    return {.link = "link",
            .name = "lyon",
            .other = "paris",
            .term = {.number = 3,
                     .primary = "paris",
                     .system_id = SystemId(7),
                     .last_record = WalPosition{{2}, {100}}},
            .addresses = {"http://paris:8008/patroni"},
            .server = {"paris", 5433},
            .former_data = {SystemId(6)}};
}

TEST(SiteState, DecidesWhetherTheClusterIsAStandby) {
    SiteState state = replica_site();
    JsonObject document;
    write_site_state(document, state, {.delay = std::chrono::minutes(1)});
    DynamicConfig config = parse_dynamic_config(document).value();
    EXPECT_EQ(config.site, state);
    EXPECT_EQ(
        to_text(document.at("standby_cluster")),
        R"({"port":5433,"host":"paris","primary_slot_name":"pgherd_site","recovery_min_apply_delay":"60s"})");

    state.term.primary = "lyon";
    state.other_streams = true;
    write_site_state(document, state, {});
    config = parse_dynamic_config(document).value();
    EXPECT_FALSE(config.standby_cluster);
    EXPECT_TRUE(config.slots.contains(kSiteSlot));
}

TEST(SiteState, SurvivesAnEditAndIsNotCreatedByOne) {
    JsonObject linked;
    write_site_state(linked, replica_site(), {});
    JsonObject edited;
    keep_site_state(linked, edited);
    EXPECT_EQ(edited, linked);
    keep_site_state({}, edited);
    EXPECT_FALSE(read_site_state(edited));
}

TEST(SiteLink, IsReadHoweverItWasPastedButNotWhenTruncated) {
    const std::string link = write_site_link({replica_site(), {.link = "link", .key = "key"}});
    for (const std::string& text :
         {link, "\xEF\xBB\xBF" + link + "\r\n", "  '" + link.substr(0, 70) + "\n" + link.substr(70) + "'"})
        EXPECT_EQ(parse_site_link(text).value().state, replica_site());
    for (std::size_t size = 0; size + 3 < link.size(); ++size)
        EXPECT_FALSE(parse_site_link(link.substr(0, size)));
}

TEST(SiteAccounts, AreThePrimarySitesUntilAPasswordIsChangedHere) {
    SiteSecrets secrets{.other = {.accounts = {{"superuser", {"admin", "theirs", "own"}}}}};
    const auto in_force = [&](const char* configured) {
        PostgresConfig config;
        config.superuser.password = configured;
        use_site_accounts(config, secrets);
        return config.superuser.password;
    };
    EXPECT_EQ(in_force("own"), "theirs");
    EXPECT_EQ(in_force("rotated"), "rotated");
    secrets.replica = true;
    EXPECT_EQ(in_force("rotated"), "theirs");
}

}  // namespace
}  // namespace pgherd
