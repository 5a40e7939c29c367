#include "platform/container/first_secret.h"

#include <chrono>

#include <gtest/gtest.h>

#include "lib/x509/certificate.h"
#include "platform/kubernetes/object.h"

namespace pgherd::container {
namespace {

using std::chrono::days;

constexpr WallTime kCreated{days(20000)};

std::optional<JsonObject> change_of(const JsonObject& secret, days ca_lifetime, days age = days(0)) {
    TlsWish tls;
    tls.ca_lifetime = ca_lifetime;
    return first_secret_change("shop-passwords", secret, tls, kCreated + age).value();
}

std::vector<Certificate> ca_certificates_in(const JsonObject& secret) {
    return read_certificates(kubernetes::secret_value(secret, "ca.crt"), "ca.crt").value();
}

TEST(FirstSecret, HasFourPasswordsAndACaWithTheLifetimeOfTheSpec) {
    const JsonObject secret = change_of({}, days(90)).value();
    EXPECT_EQ(kubernetes::name_of(secret), "shop-passwords");
    for (const char* key :
         {"superuser-password", "replication-password", "rewind-password", "restapi-password"})
        EXPECT_EQ(kubernetes::secret_value(secret, key).size(), 32U) << key;
    EXPECT_EQ(ca_certificates_in(secret).at(0).valid.until, kCreated + days(90));
}

// With the default lifetime in its place, a CA that lasts longer would be replaced at once.
TEST(FirstSecret, GetsANewCaOnlyInTheLastThirdOfThatLifetime) {
    const JsonObject secret = change_of({}, days(9000)).value();
    EXPECT_FALSE(change_of(secret, days(9000), days(5900)));
    const JsonObject patch = change_of(secret, days(9000), days(6100)).value();
    EXPECT_EQ(ca_certificates_in(patch).size(), 2U);
    EXPECT_TRUE(object_or_empty(patch, "metadata").contains("resourceVersion"));
}

TEST(FirstSecret, AddsOnlyACaToASecretOfTheUser) {
    JsonObject secret = kubernetes::new_object(kubernetes::Kind::secret, "shop-passwords");
    secret["data"] = JsonObject{{"superuser-password", "eA=="}};
    const JsonObject patch = change_of(secret, days(90)).value();
    EXPECT_EQ(object_or_empty(patch, "data").size(), 2U);
    EXPECT_EQ(ca_certificates_in(patch).size(), 1U);
}

TEST(FirstSecret, LeavesACaWithoutItsKeyAlone) {
    JsonObject secret = change_of({}, days(90)).value();
    secret["data"].as_object().erase("ca.key");
    EXPECT_FALSE(change_of(secret, days(90), days(80)));
}

}  // namespace
}  // namespace pgherd::container
