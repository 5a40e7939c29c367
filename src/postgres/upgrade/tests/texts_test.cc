// What an upgrade makes of parameters, of pg_upgrade's output, and of what a server has.
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "postgres/upgrade/obstacles.h"
#include "postgres/upgrade/parameters.h"
#include "postgres/upgrade/pg_upgrade.h"

namespace pgherd::postgres::upgrade {
namespace {

TEST(UpgradeParameters, AreRenamedFromTheVersionOnThatKnowsTheNewName) {
    const Settings former{
        {"force_parallel_mode", "on"}, {"stats_temp_directory", "/run"}, {"work_mem", "7MB"}};
    EXPECT_EQ(for_version(former, 14), former);
    EXPECT_EQ(for_version(former, 16), (Settings{{"debug_parallel_query", "on"}, {"work_mem", "7MB"}}));
    EXPECT_EQ(for_version({{"force_parallel_mode", "on"}, {"debug_parallel_query", "off"}}, 18),
              (Settings{{"debug_parallel_query", "off"}}));
}

TEST(UpgradeParameters, AFileKeepsAllElse) {
    EXPECT_EQ(conf_for_version("# force_parallel_mode = off\r\n  Force_Parallel_Mode 'on' # why\r\n"
                               "stats_temp_directory = '/run'\nsearch_path = 'force_parallel_mode'",
                               18),
              "# force_parallel_mode = off\r\n  debug_parallel_query 'on' # why\r\n"
              "#stats_temp_directory = '/run'\nsearch_path = 'force_parallel_mode'");
}

TEST(UpgradeParameters, AScratchServerReachesNothingOutside) {
    const Settings scratch =
        for_scratch_server({{"data_directory", "/var/lib/postgresql/15/main"},
                            {"archive_command", "push"},
                            {"listen_addresses", "*"},
                            {"shared_preload_libraries", "pgaudit"}},
                           {.hba_file = "/hba", .ident_file = "/ident", .socket_dir = "/s"});
    EXPECT_FALSE(scratch.contains("data_directory"));
    EXPECT_FALSE(scratch.contains("archive_command"));
    EXPECT_EQ(scratch.at("listen_addresses"), "");
    EXPECT_EQ(scratch.at("shared_preload_libraries"), "pgaudit");
}

TEST(UpgradeParameters, AScratchServerCompilesNoQuery) {
    EXPECT_EQ(for_scratch_server({{"jit", "on"}}, {}).at("jit"), "off");
}

TEST(PgUpgrade, ItsComplaintHasWhatTheFileSaysThatItRefersTo) {
    const std::string said = complaint_in(
        "Checking cluster versions                ok\n"
        "Checking for presence of required libraries      fatal\n\n"
        "A list of problem libraries is in the file:\n    /a b/data/pg_upgrade_output.d/1/libraries.txt\n"
        "Failure, exiting\n",
        "/a b/data", [](const std::string& path) {
            return path == "/a b/data/pg_upgrade_output.d/1/libraries.txt" ? "no postgis\nIn database: maps\n"
                                                                           : "";
        });
    EXPECT_TRUE(said.contains("no postgis In database: maps")) << said;
    EXPECT_FALSE(said.contains("cluster versions")) << said;
}

TEST(UpgradeObstacles, AreWhatWouldBeLostWithoutAWord) {
    Survey server{.primary = true,
                  .slots = {{.name = "member_2"},
                            {.name = "barman"},
                            {.name = "busy", .logical = true, .active = true},
                            {.name = "idle", .logical = true}},
                  .subscriptions = {"inbox"}};
    const auto named = [&](int from) {
        std::vector<std::string> names;
        for (const std::string& text : obstacles(server, from, {"member_2"}))
            names.push_back(split(text, '"').at(1));
        return join(names, " ");
    };
    EXPECT_EQ(named(16), "barman busy idle inbox");
    EXPECT_EQ(named(17), "barman idle");
    server.primary = false;
    EXPECT_EQ(named(16), "barman");
    EXPECT_EQ(obstacles({.primary = true, .archive_fails = true}, 17, {}).size(), 1U);
}

}  // namespace
}  // namespace pgherd::postgres::upgrade
