#include "steward/policy/exposures.h"

#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd::care {
namespace {

JsonObject config_of(std::string_view yaml) {
    return parse_yaml(std::string(yaml), "").value().get_object();
}

AgentConfig guarded_agent() {
    AgentConfig agent;
    agent.restapi.username = "pgherd";
    return agent;
}

// Each line: type, database, user, address and method.
HbaSeen own_hba(const std::vector<std::string>& lines) {
    HbaSeen seen{.text = join(lines, "\n"), .own = true};
    for (const std::string& line : lines) {
        const std::vector<std::string> words = split(line, ' ');
        seen.rows.push_back({.line = static_cast<int>(seen.rows.size() + 1),
                             .type = words[0],
                             .databases = {words[1]},
                             .users = {words[2]},
                             .any_address = words[3] == "all",
                             .takes_password = words[4] == "md5"});
    }
    return seen;
}

std::string warning_for(std::string_view yaml, HbaSeen hba = {}, const AgentConfig& agent = guarded_agent()) {
    const JsonObject config = config_of(yaml);
    return exposures({agent, config, read_care(config).value(), true, std::move(hba)}).text;
}

TEST(Exposures, ThePoolerBypassesTheRulesThatTellClientsApart) {
    const std::pair<std::vector<std::string>, int> cases[] = {
        {{"host all all all md5"}, 0},
        {{"host shop app all md5", "host all all all reject"}, 0},
        {{"host all all 127.0.0.1/32 md5", "host all all all md5"}, 0},
        {{"host replication all 10.0.0.0/8 md5", "host all app all md5"}, 0},
        {{"host all near 10.0.0.0/8 md5", "host all near all reject", "host all all all md5"}, 0},
        {{"host all all all md5", "host all all 10.0.0.0/8 reject"}, 0},
        {{"host all all 10.0.0.0/8 md5"}, 1},
        {{"hostssl all all all md5"}, 1},
        {{"host all app all md5", "host all all 10.0.0.0/8 reject", "host all all all md5"}, 2},
        {{"host all boss 10.0.0.0/8 md5", "host all boss all reject", "host all all all md5"}, 1},
        {{"host all all 10.0.0.0/8 md5", "host all all all ldap"}, 1},
    };
    for (const auto& [lines, bypassed] : cases) {
        const std::string text = warning_for("pgherd: {users: {near: {from: [10.0.0.0/8]}}}", own_hba(lines));
        EXPECT_TRUE(bypassed ? text.contains("bypass line " + std::to_string(bypassed)) : text.empty())
            << join(lines, "; ") << ": " << text;
    }
    EXPECT_EQ(warning_for("pgherd: {tls: {required: true}}",
                          own_hba({"hostnossl all all all reject", "hostssl all all all md5"})),
              "");
}

TEST(Exposures, TheGatewayMisreadsAQuotedKeywordInItsOwnColumnOnly) {
    constexpr const char* kGateway = "pgherd: {gateway: {enabled: true}, users: {all: {from: []}}}";
    for (const char* line : {R"(host all a,"all" all md5)", R"(host "replication" all all reject)",
                             R"(hostssl all "+staff" all md5)"})
        EXPECT_TRUE(warning_for(kGateway, {.text = std::string("# \"all\"\n") + line}).contains("line 2"))
            << line;
    for (const char* line : {R"(host replication "replication" all md5)", R"(local all "all" md5)",
                             R"(host all "all" all reject)", R"(host all +"staff" all md5)"})
        EXPECT_EQ(warning_for(kGateway, {.text = line}), "") << line;
}

TEST(Exposures, ARestApiWithoutALoginAndAKeysPassphraseAreNamed) {
    EXPECT_EQ(warning_for("ttl: 30"), "");
    EXPECT_TRUE(warning_for("ttl: 30", {}, AgentConfig()).contains("REST API has no login"));
    AgentConfig agent = guarded_agent();
    agent.postgres.rewind.options["sslpassword"] = "phrase";
    EXPECT_TRUE(warning_for("ttl: 30", {}, agent).starts_with("sslpassword is visible"));
}

TEST(Exposures, TheCharmOfPgBouncerIsNamed) {
    EXPECT_TRUE(
        warning_for("pgherd: {users: {a: {roles: [pgherd_pgbouncer_charm]}}}").contains("pgbouncer-k8s"));
}

TEST(Exposures, OnlyARemovalThatForgetsTheRestrictionLiftsItUnasked) {
    const JsonObject before = config_of("pgherd: {users: {a: {from: [db]}, b: {}}}");
    EXPECT_EQ(removed_with_restriction(before, config_of("ttl: 30")), std::set<std::string>{"a"});
    for (const char* config : {"pgherd: {users: {a: {}}}", "former_users: {a: {from: [db]}}"})
        EXPECT_TRUE(removed_with_restriction(before, config_of(config)).empty()) << config;
    for (const char* earlier :
         {"former_users: {a: {from: [db]}}", "pgherd: {users: {a: {from: [db], absent: true}}}"})
        EXPECT_TRUE(removed_with_restriction(config_of(earlier), config_of("ttl: 30")).empty()) << earlier;
}

}  // namespace
}  // namespace pgherd::care
