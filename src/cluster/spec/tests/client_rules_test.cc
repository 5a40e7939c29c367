#include "cluster/spec/client_rules.h"

#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"

namespace pgherd {
namespace {

using Lines = std::vector<std::string>;

Lines for_pgbouncer(const Lines& lines) {
    std::vector<ClientRule> rules;
    for (const std::string& line : lines) rules.push_back(parse_client_rule(line).value());
    Lines applied;
    for (const ClientRule& rule : rules_for_pgbouncer(rules)) applied.push_back(rule.text());
    return applied;
}

TEST(ClientRules, AreSplitAsPostgresSplitsThem) {
    EXPECT_EQ(parse_client_rule("  host\ta, \"b #c\"  +staff,d  ::1/128 md5 # for \"them").value().text(),
              "host a,\"b #c\" +staff,d ::1/128 md5");
    EXPECT_EQ(parse_client_rule(R"(hostssl all all .example ldap ldapserver=a ldapsuffix=", dc=b")")
                  .value()
                  .options.at("ldapsuffix"),
              R"(", dc=b")");
}

TEST(ClientRules, OneThatCannotBeParsedRejectsEverybody) {
    const JsonObject config = parse_json_object(R"({"pgherd": {"pg_hba": ["host all all"]}})").value();
    EXPECT_EQ(client_rules(config).at(0).text(), "host all all all reject");
}

TEST(ClientRules, PgBouncerAdmitsOnlyByPassword) {
    EXPECT_EQ(for_pgbouncer({"host shop,replication app 10.0.0.0/8 trust", "host replication all all reject",
                             "hostssl all all all cert"}),
              (Lines{"host shop app 10.0.0.0/8 md5", "hostssl all all all reject"}));
}

TEST(ClientRules, PgBouncerLeavesAGroupToPostgresUnlessItsOwnAddressMatters) {
    const std::string ldap = "hostssl all +staff all ldap ldapserver=a ldapprefix=cn=";
    EXPECT_EQ(for_pgbouncer({ldap}), Lines{});
    EXPECT_EQ(for_pgbouncer({"host all all 10.0.0.0/8 md5", ldap}),
              (Lines{"host all all 10.0.0.0/8 md5", "hostssl all all all reject"}));
    EXPECT_EQ(for_pgbouncer({"host all +staff 10.0.0.0/8 reject"}), Lines{"host all all 10.0.0.0/8 reject"});
    EXPECT_EQ(for_pgbouncer({"host all +staff 0.0.0.0/0 reject"}), Lines{"host all all 0.0.0.0/0 reject"});
    EXPECT_EQ(for_pgbouncer({"host all app samenet md5", "host all app far.example reject"}),
              Lines{"host all app all reject"});
}

TEST(SynchronousKeys, ChangeTheClusterOnlyIfTheyAreGiven) {
    const auto applied = [](std::string_view spec, const JsonObject& config) {
        return apply_document(read_cluster_document(spec, "").value(), config);
    };
    const JsonObject strict = applied("{synchronous_strict: true, synchronous_standbys: 2}", {});
    EXPECT_EQ(strict.at("synchronous_mode_strict"), true);
    EXPECT_EQ(strict.at("synchronous_node_count"), 2);
    EXPECT_EQ(applied("{}", strict), strict);
    EXPECT_EQ(applied("synchronous_strict: false", strict).at("synchronous_mode_strict"), false);
}

}  // namespace
}  // namespace pgherd
