// What an upgrade makes of parameters, of pg_upgrade's output, and of what a server has.
#include <sstream>

#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "postgres/upgrade/obstacles.h"
#include "postgres/upgrade/parameters.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/remarks.h"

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
        for (const std::string& text : obstacles(server, from, {"member_2", "busy"}))
            names.push_back(split(text, '"').at(1));
        return join(names, " ");
    };
    EXPECT_EQ(named(16), "barman busy idle inbox");
    EXPECT_EQ(named(17), "barman idle");
    server.primary = false;
    EXPECT_EQ(named(16), "barman idle") << "only a configured logical slot is a copy of the primary's";
    server.slots.back().synced = true;
    EXPECT_EQ(named(17), "barman");
    EXPECT_EQ(obstacles({.primary = true, .archive_fails = true}, 17, {}).size(), 1U);
}

TEST(UpgradeObstacles, ADelayIsOneOnlyOnAStandbyAndIfItIsLong) {
    using namespace std::chrono_literals;
    EXPECT_EQ(obstacles({.apply_delay = 1h}, 17, {}).size(), 1U);
    EXPECT_TRUE(obstacles({.apply_delay = 2s}, 17, {}).empty());
    EXPECT_TRUE(obstacles({.primary = true, .apply_delay = 1h}, 17, {}).empty());
}

TEST(UpgradeParameters, TheLockTableFitsTheLargestDatabasesWithoutAParameterThatStandbysMustMatch) {
    const std::vector<Census> databases{{.tables = 10}, {.tables = 3000}, {.tables = 2000}};
    EXPECT_EQ(locks_needed(databases, 2) - locks_needed({}, 2), 5000U);
    EXPECT_EQ(with_room_for_locks({{"max_locks_per_transaction", "10"}}, 17, 5000),
              (Settings{{"max_locks_per_transaction", "10"}, {"autovacuum_max_workers", "516"}}));
    EXPECT_EQ(with_room_for_locks({}, 18, 640), (Settings{{"autovacuum_worker_slots", "26"}}));
}

TEST(PgUpgrade, TheObjectThatPgRestoreFailedOnIsNamed) {
    std::istringstream log(
        "pg_restore: connecting to new database \"shop\"\n"
        "pg_restore: creating TABLE \"public.orders\"\n"
        "pg_restore: creating MATERIALIZED VIEW \"reports.pauses\"\n"
        "pg_restore: error: could not execute query: ERROR:  column does not exist\n");
    EXPECT_EQ(rejected_object(log), "the materialized view reports.pauses in database \"shop\"");
}

TEST(UpgradeRemarks, ThePauseIsComparedWithTheHoldOfThePooler) {
    using namespace std::chrono_literals;
    const auto forecast = [](std::optional<Duration> hold) {
        return pause_forecast({.duration = 57s}, {{.tables = 1, .large_objects = 300000}}, false, hold);
    };
    EXPECT_EQ(forecast(std::nullopt),
              "The estimated pause is 60 s, for 1 database, 1 table and 300000 large objects.");
    EXPECT_EQ(forecast(2min), forecast(std::nullopt));
    EXPECT_TRUE(forecast(70s).contains("is close to pooler.hold"));
    EXPECT_TRUE(forecast(10s).contains("exceeds pooler.hold"));
}

TEST(UpgradeRemarks, DebiansDirectoryIsReportedWhileItNamesAnOlderVersion) {
    const std::string data = "/var/lib/postgresql/15/main";
    EXPECT_TRUE(debian_warning("/etc/postgresql/15/main", data, 18).contains("postgresql-15"));
    EXPECT_TRUE(debian_warning("/etc/postgresql/15/main/", data, 18).contains("postgresql-15"));
    EXPECT_EQ(debian_warning("/etc/postgresql/18/main", data, 18), "");
    EXPECT_EQ(debian_warning(data, data, 18), "");
    EXPECT_EQ(debian_warning("", data, 18), "");
}

}  // namespace
}  // namespace pgherd::postgres::upgrade
