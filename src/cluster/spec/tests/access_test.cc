#include "cluster/spec/access.h"

#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

std::string lines(std::string_view config) {
    return join(access_lines(parse_json_object(config).value(), {"postgres"}), "\n");
}

TEST(AccessLines, LetAUserInFromItsPlacesAlone) {
    EXPECT_EQ(
        lines(R"({"pgherd":{"users":{"a \"b\"":{"from":["10.0.0.0/8","::1","db.example.com"]},"free":{}}}})"),
        "host all \"a \"\"b\"\"\" 10.0.0.0/8 scram-sha-256\n"
        "host all \"a \"\"b\"\"\" ::1/128 scram-sha-256\n"
        "host all \"a \"\"b\"\"\" db.example.com scram-sha-256\n"
        "host all \"a \"\"b\"\"\" all reject");
}

TEST(AccessLines, AllowMd5OnlyForTheLookupUserOfThePgbouncerCharm) {
    EXPECT_EQ(lines(R"({"pgherd":{"users":{"a":{"roles":["pgherd_pgbouncer_charm"]},"b":{"roles":["x"]}}}})"),
              "host all \"pgbouncer_auth_a\" all md5");
}

TEST(AccessLines, AreNeverAboutTheAgentsUsers) {
    EXPECT_EQ(lines(R"({"pgherd":{"users":{"postgres":{"from":["10.0.0.1"]}}}})"), "");
}

TEST(AccessLines, LetNobodyInForWhatIsNotUnderstood) {
    constexpr auto kClosed = "host all \"a\" all reject";
    EXPECT_EQ(lines(R"({"pgherd":{"users":{"a":{"from":["10.0.0.0/33"]}}}})"), kClosed);
    EXPECT_EQ(lines(R"({"pgherd":{"users":{"a":{"from":{"x":1}}}}})"), kClosed);
    EXPECT_EQ(lines(R"({"pgherd":{"pooler":5,"users":{"a":{"from":[],"reads":7}}}})"), kClosed);
}

TEST(IsPlace, KnowsWhatPostgresWouldRefuse) {
    for (const char* good : {"10.0.0.1", "10.0.0.0/8", "fd00::/8", ".example.com", "db-1", "samenet", "all"})
        EXPECT_TRUE(is_place(good)) << good;
    for (const char* bad :
         {"", "10.0.0", "10.0.0.0/", "10.0.0.0/33", "fd00::/129", "db/8", "a b", "a\nb", "300.1.1.1"})
        EXPECT_FALSE(is_place(bad)) << bad;
}

TEST(ClusterDocument, NamesAPlaceThatIsNone) {
    EXPECT_EQ(
        read_cluster_document("users:\n  a:\n    from: [10.0.0.0/33]\n", "cluster.yml").error().message,
        "cluster.yml:3: key \"users.a.from\": \"10.0.0.0/33\" is not a network (10.0.0.0/8), address or "
        "host name");
}

}  // namespace
}  // namespace pgherd
