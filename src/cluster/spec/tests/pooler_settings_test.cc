#include "cluster/spec/pooler_settings.h"

#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"

namespace pgherd {
namespace {

std::string mistake_in_settings(const std::string& settings) {
    const auto document = read_cluster_document("pooler: {settings: {" + settings + "}}", "cluster.yml");
    return document ? "" : document.error().message;
}

TEST(PoolerSettings, MayBeThoseOfALaterVersion) {
    EXPECT_EQ(mistake_in_settings("server_lifetime: 600, of_a_later_version: 1"), "");
}

TEST(PoolerSettings, AreNotLookedForInTheShortForm) {
    EXPECT_TRUE(read_cluster_document("pooler: off", "cluster.yml"));
}

TEST(PoolerSettings, AreRefusedIfNoPgbouncerCouldWorkWithThem) {
    EXPECT_TRUE(mistake_in_settings("server_livetime: 600").contains("did you mean \"server_lifetime\""));
    EXPECT_TRUE(mistake_in_settings(R"(server_lifetime: "600\nlog_stats = 7")").contains("one line"));
    EXPECT_TRUE(
        mistake_in_settings(R"("%include /etc/passwd ;": 1)").contains("name of a PgBouncer setting"));
    EXPECT_TRUE(mistake_in_settings("listen_port: 1").contains("pgherd manages"));
}

}  // namespace
}  // namespace pgherd
