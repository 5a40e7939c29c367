#include "platform/operator_loop/gateway_certificate.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "lib/x509/certificate.h"
#include "platform/kubernetes/objects.h"
#include "platform/operator_loop/cluster_ca.h"

namespace pgherd::kube_operator {
namespace {

using namespace std::chrono_literals;

class GatewayCertificates : public testing::Test {
  protected:
    GatewayCertificates() { replace_ca(); }

    void put(const std::string& name, const std::map<std::string, std::string>& values) {
        JsonObject secret = kubernetes::cluster_object(Kind::secret, "shop", name);
        for (const auto& [key, value] : values)
            kubernetes::make_section(secret, {"data"})[key] = base64_encode(value);
        observed.objects[{Kind::secret, name}] = secret;
    }
    void replace_ca() { put("shop-passwords", current_ca("shop", {}, {}, observed.now).value()); }
    GatewayCertificate pass() {
        GatewayCertificate current = current_gateway_certificate(observed);
        put("shop.gateway", {{"tls.crt", current.pem}, {"tls.key", current.key}});
        return current;
    }
    void add_host_name(const std::string& name) {
        kubernetes::make_section(observed.resource, {"spec", "tls"})["hostNames"] = JsonArray{Json(name)};
    }

    Observed observed{.name_space = "prod", .name = "shop", .now = parse_iso("2030-01-01T00:00:00Z").value()};
};

TEST_F(GatewayCertificates, AreValidForTheServiceAndTheGivenNames) {
    pass();
    add_host_name("db.example.com");
    EXPECT_EQ(read_certificates(pass().pem, "").value().front().names,
              (std::vector<std::string>{"shop-gateway", "shop-gateway.prod", "shop-gateway.prod.svc",
                                        "shop-gateway.prod.svc.cluster.local", "db.example.com"}));
}

TEST_F(GatewayCertificates, AreRenewedAfterTwoThirdsOfTheirLifetimeWithTheSameKey) {
    const GatewayCertificate first = pass();
    observed.now += 19 * 24h;
    EXPECT_EQ(pass().pem, first.pem);
    observed.now += 24h;
    EXPECT_LE(first.renewal, observed.now);
    const GatewayCertificate second = pass();
    EXPECT_NE(second.pem, first.pem);
    EXPECT_EQ(second.key, first.key);
    EXPECT_GT(second.renewal, observed.now + 19 * 24h);
}

TEST_F(GatewayCertificates, FollowAnotherCaButSurviveOneThatCannotSign) {
    const GatewayCertificate first = pass();
    put("shop-passwords", {{"ca.crt", "damaged"}});
    EXPECT_EQ(pass().pem, first.pem);
    replace_ca();
    const GatewayCertificate second = pass();
    EXPECT_NE(second.pem, first.pem);
    EXPECT_NE(second.key, first.key) << "whoever had the CA's key may have this one";
}

TEST_F(GatewayCertificates, OfTheUserAreOnlyCheckedForTheServicesName) {
    for (const std::string name : {"shop-primary.prod.svc", "shop-gateway.prod.svc", "*.prod.svc"}) {
        const std::string key = make_key().value();
        const care::Validity valid = care::new_validity(1h, observed.now);
        const Certificate authority = make_authority("issuer", valid, key).value();
        put("shop-tls", {{"tls.crt", sign({name}, valid, key, {authority, key}).value().pem}});
        const GatewayCertificate current = pass();
        EXPECT_EQ(current.pem, "");
        EXPECT_EQ(current.lacks_host, name == "shop-primary.prod.svc") << name;
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
