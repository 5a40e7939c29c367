#include "agent/main/found_upstream.h"

#include <fstream>

#include <gtest/gtest.h>

#include "lib/base/testing/temp_dir.h"

namespace pgherd::app {
namespace {

TEST(FoundUpstream, IsWhatPostgresWouldFollow) {
    const TempDir dir;
    PostgresConfig config;
    config.data_dir = dir.file(".");
    std::ofstream(dir.file("postgresql.conf")) << "#primary_conninfo = 'host=commented'\n"
                                                  "primary_conninfo = 'user=r host=10.0.0.1 port=5433'\n"
                                                  " Primary_Slot_Name pg2  # a comment\n";
    EXPECT_TRUE(found_upstream(config).none()) << "it is no standby";
    std::ofstream(dir.file("standby.signal")) << "";
    EXPECT_EQ(found_upstream(config), (Upstream{.host = "10.0.0.1", .port = 5433, .slot = "pg2"}));
    std::ofstream(dir.file("postgresql.auto.conf"))
        << "primary_conninfo = 'password=''a b'' host=\\'db\\''\n";
    EXPECT_EQ(found_upstream(config), (Upstream{.host = "db", .slot = "pg2"}));
}

}  // namespace
}  // namespace pgherd::app
