#include "steward/exporter/web_config.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::exporter {
namespace {

// "secret", with the least work that bcrypt knows.
constexpr const char* kSecret = "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW";

bool lets_in(Doorkeeper& doorkeeper, const std::string& login) {
    HttpRequest request;
    if (!login.empty()) request.headers["authorization"] = "Basic " + base64_encode(login);
    return doorkeeper.lets_in(request);
}

TEST(Doorkeeper, TakesTheStewardsTokenForProbesOnly) {
    Doorkeeper doorkeeper({{"prometheus", kSecret}}, "token");
    HttpRequest request;
    request.headers["authorization"] = "Bearer token";
    EXPECT_FALSE(doorkeeper.lets_in(request));
    request.query.emplace_back("probe", "");
    EXPECT_TRUE(doorkeeper.lets_in(request));
    request.headers["authorization"] = "Bearer other";
    EXPECT_FALSE(doorkeeper.lets_in(request));
}

TEST(WebConfig, IsTheOneOfOtherExporters) {
    const auto config = parse_web_config(
        "tls_server_config: {cert_file: a.crt, key_file: a.key, min_version: TLS12}\n"
        "basic_auth_users: {prometheus: $2y$x}\n",
        "web.yml");
    ASSERT_TRUE(config) << config.error().message;
    EXPECT_EQ(config->tls.cert_file, "a.crt");
    EXPECT_EQ(config->tls.key_file, "a.key");
    EXPECT_EQ(config->users.at("prometheus"), "$2y$x");
    EXPECT_TRUE(parse_web_config("", "web.yml")->tls.cert_file.empty());
    const auto without = parse_web_config("tls_server_config: {key_file: a.key}\n", "web.yml");
    ASSERT_FALSE(without);
    EXPECT_EQ(without.error().message, "web.yml:1: key \"tls_server_config.cert_file\": missing");
}

TEST(Doorkeeper, LetsInWhoKnowsThePassword) {
    Doorkeeper doorkeeper({{"prometheus", kSecret}});
    for (const char* wrong : {"", "prometheus", "prometheus:", "prometheus:Secret", "other:secret"})
        EXPECT_FALSE(lets_in(doorkeeper, wrong)) << wrong;
    EXPECT_TRUE(lets_in(doorkeeper, "prometheus:secret"));
    EXPECT_TRUE(lets_in(doorkeeper, "prometheus:secret"));
    EXPECT_FALSE(lets_in(doorkeeper, "prometheus:secreT"));
}

TEST(Doorkeeper, LetsEverybodyInWithoutUsers) {
    Doorkeeper doorkeeper({});
    EXPECT_TRUE(lets_in(doorkeeper, ""));
}

}  // namespace
}  // namespace pgherd::exporter
