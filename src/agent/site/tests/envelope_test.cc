#include "agent/site/envelope.h"

#include <gtest/gtest.h>

namespace pgherd::site {
namespace {

SiteSecrets secrets_with(const std::string& key) {
    return {.link = "link", .key = key, .other = {.accounts = {{"superuser", {"postgres", "sesame"}}}}};
}

TEST(Envelope, OpensOnlyWithTheKeyOfTheLink) {
    const SiteSecrets secrets = secrets_with("one");
    const std::string sealed = seal_message({{.site = "paris"}, secrets.other, "question"}, secrets).value();
    EXPECT_EQ(open_message(sealed, secrets).value_or(Message{}).login, secrets.other);
    EXPECT_FALSE(open_message(sealed, secrets_with("other")));
    for (std::size_t size = 0; size + 3 < sealed.size(); ++size)
        EXPECT_FALSE(open_message(sealed.substr(0, size), secrets));
}

TEST(Envelope, KeepsSecretsUnderTheSitesOwnPassword) {
    PostgresConfig config;
    EXPECT_FALSE(seal_secrets(secrets_with("one"), config));
    config.replication.password = "own";
    const std::string sealed = seal_secrets(secrets_with("one"), config).value();
    config.replication.password = "inherited";
    EXPECT_FALSE(open_secrets(sealed, config));
    config.replication.own_password = "own";
    EXPECT_EQ(open_secrets(sealed, config), secrets_with("one"));
}

}  // namespace
}  // namespace pgherd::site
