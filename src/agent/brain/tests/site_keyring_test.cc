#include "agent/brain/site_keyring.h"

#include <gtest/gtest.h>

#include "agent/site/envelope.h"

namespace pgherd::agent {
namespace {

class SiteKeyringTest : public ::testing::Test {
  protected:
    SiteKeyringTest() {
        state_.config.postgres.replication.password = "replication";
        state_.config.restapi.password = "rest";
    }
    SiteState& store_has(const SiteSecrets& secrets, std::string_view rest_password = "rest") {
        state_.seen.config.site =
            SiteState{.link = "link",
                      .secrets = site::seal_secrets(secrets, state_.config.postgres, rest_password).value(),
                      .key_step = secrets.key_step()};
        keyring_.step();
        return *state_.seen.config.site;
    }

    const SiteSecrets old_{.link = "link", .key = "old"};
    const SiteSecrets new_{.link = "link", .key = "new", .key_number = 1};
    AgentState state_;
    SiteKeyring keyring_{state_, nullptr};
};

TEST_F(SiteKeyringTest, KeepsTheNewKeyWhenTheStoreGoesBackAndWritesItAgain) {
    store_has(new_);
    SiteState stored = store_has(old_);
    EXPECT_EQ(keyring_.current()->key, "new");
    EXPECT_TRUE(keyring_.seal_into(stored, *keyring_.secrets()));
    EXPECT_EQ(site::open_secrets(stored.secrets, state_.config.postgres, "rest").value().key, "new");
    EXPECT_EQ(stored.key_step, new_.key_step());
}

TEST_F(SiteKeyringTest, NeitherUsesNorStoresTheOldKeyIfItCannotDecryptTheNewOne) {
    store_has(old_);
    SiteState stored = store_has(new_, "another password");
    EXPECT_EQ(keyring_.current(), nullptr);
    EXPECT_FALSE(keyring_.seal_into(stored, *keyring_.secrets()));
    EXPECT_NE(keyring_.trouble(), "");
}

TEST_F(SiteKeyringTest, StoresTheKeyAgainUnderANewPasswordOfTheRestApi) {
    SiteState stored = store_has(new_);
    state_.config.restapi.password = "changed";
    keyring_.step();
    EXPECT_TRUE(keyring_.seal_into(stored, *keyring_.secrets()));
    EXPECT_TRUE(site::open_secrets(stored.secrets, state_.config.postgres, "changed"));
}

TEST_F(SiteKeyringTest, CannotReplaceTheKeyWithoutAPasswordOfTheRestApi) {
    store_has(old_);
    EXPECT_EQ(keyring_.key_step(), 0);
    state_.config.restapi.password = state_.config.postgres.replication.password;
    EXPECT_FALSE(keyring_.key_step()) << "which is in the link";
    state_.config.restapi.password.clear();
    EXPECT_FALSE(keyring_.key_step());
}

}  // namespace
}  // namespace pgherd::agent
