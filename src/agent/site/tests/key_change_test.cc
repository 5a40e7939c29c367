#include "agent/site/key_change.h"

#include <array>

#include <gtest/gtest.h>

namespace pgherd::site {
namespace {

struct KeyHolder {
    std::string name;
    SiteSecrets secrets{.link = "link", .key = "old"};

    SiteReport report() const { return {.site = name, .key_step = secrets.key_step()}; }
    std::string says() const {
        return seal_message({.report = report(), .offer = key_offer(secrets, report())}, secrets).value();
    }
    bool hears(const std::string& text) {
        const auto message = open_message(text, secrets);
        if (message)
            secrets = follow_key_change(secrets, report(), *message, [&] { return "drawn by " + name; });
        return message.has_value();
    }
};

TEST(KeyChange, LeavesTheSitesAKeyInCommonWhicheverMessagesArrive) {
    constexpr unsigned kMessages = 6;
    for (const bool both_begin : {false, true})
        for (unsigned senders = 0; senders < (1U << kMessages); ++senders) {
            std::array<KeyHolder, 2> sites{KeyHolder{"paris"}, KeyHolder{"lyon"}};
            sites[0].secrets.private_key = "one";
            if (both_begin) sites[1].secrets.private_key = "other";
            for (unsigned at = 0; at < kMessages + 4; ++at) {
                const unsigned from = (at < kMessages ? senders >> at : at) & 1U;
                ASSERT_TRUE(sites.at(1 - from).hears(sites.at(from).says())) << senders;
            }
            EXPECT_EQ(sites[0].secrets, sites[1].secrets);
            EXPECT_EQ(sites[0].secrets.key_step(), kStepsPerKey);
            EXPECT_FALSE(KeyHolder{"thief"}.hears(sites[0].says()));
            EXPECT_FALSE(sites[0].hears(KeyHolder{"thief"}.says()));
        }
}

TEST(KeyChange, WaitsForEveryMemberOfTheSite) {
    const SiteSecrets begun{.key = "old", .private_key = "one"};
    EXPECT_FALSE(key_offer(begun, {.key_step = 0}));
    EXPECT_FALSE(key_offer(begun, {}));
    const Message offered{.offer = key_offer(begun, {.key_step = 1})};
    const auto draw = [] { return std::string("other"); };
    EXPECT_EQ(follow_key_change({.key = "old"}, {}, offered, draw).key_step(), 0);
    EXPECT_EQ(follow_key_change({.key = "old"}, {.key_step = 0}, offered, draw).key_step(), 2);
}

TEST(KeyChange, IgnoresAnOfferThatIsInvalidOrForAnotherKey) {
    const SiteSecrets secrets{.key = "old"};
    const auto after = [&](KeyOffer offer) {
        return follow_key_change(secrets, {.key_step = 0}, {.offer = offer},
                                 [] { return std::string("own"); });
    };
    EXPECT_EQ(after({1, "short"}), secrets);
    EXPECT_EQ(after({1, std::string(43, 'A') + "="}), secrets);
    EXPECT_EQ(after({2, key_offer({.private_key = "one"}, {.key_step = 1}).value().public_key}), secrets);
}

TEST(KeyChange, StoresNothingNewUnderAPasswordOfTheLinkAlone) {
    const PostgresConfig config{.replication = {.password = "in the link"}};
    const SiteSecrets begun{.key = "old", .private_key = "one"};
    const std::string sealed = seal_secrets(begun, config, "rest").value();
    EXPECT_FALSE(open_secrets(sealed, config));
    EXPECT_EQ(open_secrets(sealed, config, "rest"), begun);
    // Earlier releases can read the secrets until then.
    EXPECT_TRUE(open_secrets(seal_secrets({.key = "old"}, config, "rest").value(), config));
}

}  // namespace
}  // namespace pgherd::site
