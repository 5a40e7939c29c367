#include "cluster/spec/platform_settings.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

AgentConfig rendered_member() {
    AgentConfig member;
    member.document["steward"] = JsonObject{{"tls_cert_file", "/tls/server.crt"},
                                            {"tls_ca_file", "/tls/ca.crt"},
                                            {"supervisor_socket", "/socket"}};
    member.postgres.data_dir = "/data";
    member.postgres.parameters = {{"ssl", "on"},
                                  {"ssl_cert_file", "/tls/server.crt"},
                                  {"ssl_key_file", "/tls/server.key"},
                                  {"unix_socket_directories", "/run"}};
    member.postgres.replication.options = {{"sslmode", "verify-full"}, {"sslrootcert", "/tls/ca.crt"}};
    return member;
}

DynamicConfig with_parameters(std::map<std::string, std::string> parameters) {
    DynamicConfig dynamic;
    dynamic.parameters = std::move(parameters);
    return dynamic;
}

TEST(PlatformSettings, YieldToACertificateOfTheDynamicConfiguration) {
    AgentConfig member = rendered_member();
    const DynamicConfig dynamic = with_parameters({{"SSL_cert_file", "mine.crt"}});
    EXPECT_TRUE(yield_to_users_certificate(member, dynamic));
    EXPECT_EQ(member.postgres.parameters.at("ssl_cert_file"), "/data/mine.crt");
    EXPECT_EQ(member.postgres.parameters.at("ssl_key_file"), "/data/server.key");
    EXPECT_EQ(member.postgres.replication.options,
              (std::map<std::string, std::string>{{"sslmode", "require"}}));
    EXPECT_TRUE(overruled_by_platform(member, dynamic).empty());
}

TEST(PlatformSettings, GoOnVerifyingTheMembersOwnCertificate) {
    for (const DynamicConfig& dynamic :
         {DynamicConfig{}, with_parameters({{"ssl_cert_file", "/tls/server.crt"}})}) {
        AgentConfig member = rendered_member();
        EXPECT_FALSE(yield_to_users_certificate(member, dynamic));
        EXPECT_EQ(member.postgres.replication.options.at("sslmode"), "verify-full");
    }
}

TEST(PlatformSettings, LeaveAFileOfPatroniItsPrecedence) {
    AgentConfig member = rendered_member();
    member.document.clear();
    const DynamicConfig dynamic = with_parameters({{"ssl_cert_file", "/mine.crt"}});
    EXPECT_FALSE(yield_to_users_certificate(member, dynamic));
    EXPECT_TRUE(overruled_by_platform(member, dynamic).empty());
}

TEST(PlatformSettings, NameWhatTheyOverrule) {
    AgentConfig member = rendered_member();
    member.postgres.parameters["ssl_cert_file"] = "/of/a/relation.crt";
    member.postgres.pg_hba = {"host all all all trust"};
    DynamicConfig dynamic = with_parameters(
        {{"ssl", "off"}, {"ssl_cert_file", "/mine.crt"}, {"unix_socket_directories", "/tmp"}});
    dynamic.pg_hba = {"host all all all reject"};
    EXPECT_FALSE(yield_to_users_certificate(member, dynamic));
    const auto overruled = overruled_by_platform(member, dynamic);
    for (const char* name : {"ssl", "ssl_cert_file", "unix_socket_directories", "pg_hba"})
        EXPECT_TRUE(overruled.contains(name)) << name;
    EXPECT_TRUE(overruled_by_platform(member, with_parameters({{"ssl", "on"}})).empty());
}

}  // namespace
}  // namespace pgherd
