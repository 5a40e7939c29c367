// What the exporter makes of PostgreSQL's rows, and of what postgres_exporter says.
#include <array>
#include <set>

#include <gtest/gtest.h>

#include "steward/exporter/collectors.h"
#include "steward/exporter/postgres_exporter.h"

namespace pgherd::exporter {
namespace {

TEST(Collectors, EachVersionHasEachOneOnce) {
    for (int major = 14; major <= 18; ++major) {
        std::set<std::string_view> names;
        for (const Collector* collector : server_collectors(major))
            EXPECT_TRUE(names.insert(collector->name).second);
        EXPECT_EQ(names.size(), server_collectors(14).size()) << major;
    }
}

TEST(Collectors, MakeAFamilyOfEachColumnThatIsNoLabel) {
    const Collector collector{
        .name = "x", .prefix = "pg_x", .about = "X", .labels = "datname server", .gauges = "now", .sql = ""};
    const sql::Table table{
        {"reset", "datname", "now", "reset"}, {{"today", "a", "1", "5.5"}, {"today", {}, {}, "never"}}, {}};
    Exposition out;
    add_figures(out, collector, std::array{Rows{&table, {{"server", "s"}}}});
    EXPECT_EQ(out.take(), R"(# HELP pg_x_now X: now.
# TYPE pg_x_now gauge
pg_x_now{datname="a",server="s"} 1
pg_x_now{datname="",server="s"} NaN
# HELP pg_x_reset X: reset.
# TYPE pg_x_reset counter
pg_x_reset{datname="a",server="s"} 5.5
)");
}

TEST(PostgresExporter, GetsOnlyOptionsThatItsHelpNames) {
    const std::string_view help = R"(
      --collector.bgwriter       Enable it.
      --[no-]collector.wal
                                 Enable it, too.
      --[no-]collector.stat_statements.include_query  A setting.
      --collector.limit=100      Another one.
      --[no-]disable-default-metrics  None.
      --disable-settings-metrics)";
    EXPECT_EQ(settings_only_options(help),
              (std::vector<std::string>{"--no-collector.bgwriter", "--no-collector.wal",
                                        "--disable-default-metrics"}));
}

TEST(PostgresExporter, SaysNothingThatPgherdSaysItself) {
    EXPECT_EQ(passed_on("# TYPE pg_up gauge\npg_up 1\npg_exporter_scrapes_total "
                        "2\npg_settings_port{server=\"localhost:1\"} 1\n",
                        "/a \"b:1"),
              "pg_settings_port{server=\"/a \\\"b:1\"} 1\n");
}

}  // namespace
}  // namespace pgherd::exporter
