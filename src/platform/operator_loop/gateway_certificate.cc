#include "platform/operator_loop/gateway_certificate.h"

#include <algorithm>
#include <optional>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "lib/x509/authorities.h"
#include "platform/kubernetes/shape.h"
#include "platform/operator/gateway_secret.h"

namespace pgherd::kube_operator {
namespace {

std::optional<Certificate> first_certificate(const std::string& pem) {
    const auto all = read_certificates(pem, "tls.crt");
    return all ? std::optional(all->front()) : std::nullopt;
}

bool is_valid_for(const Certificate& certificate, const std::string& host) {
    const std::size_t dot = host.find('.');
    const std::string wildcard = dot == std::string::npos ? host : "*" + host.substr(dot);
    return std::ranges::any_of(certificate.names, [&](const std::string& name) {
        return iequals(name, host) || iequals(name, wildcard);
    });
}

Result<GatewayCertificate> renewed_if_due(const Observed& observed, GatewayCertificate current) {
    const TlsWish tls = read_care(observed.config).value_or(Care{}).tls;
    const std::vector<std::string> names = gateway_host_names(observed);
    PGHERD_TRY(Authorities authorities, Authorities::read(stored_authority(observed, "ca.crt"),
                                                          stored_authority(observed, "ca.key"), "ca.crt"));
    const std::optional<Certificate> stored = first_certificate(current.pem);
    // A CA is withdrawn when its key has leaked, and the gateway's may have leaked with it.
    const bool keeps_key = stored && fits(*stored, current.key) && authorities.has_signed(*stored);
    if (keeps_key &&
        std::ranges::all_of(names, [&](const std::string& name) { return is_valid_for(*stored, name); })) {
        current.renewal = care::renewal(stored->valid, tls.lifetime, observed.now);
        if (current.renewal > observed.now) return current;
    }
    authorities.choose_signer({tls.lifetime, tls.ca_lifetime}, observed.now);
    const std::optional<Signer> signer = authorities.signer();
    if (!signer) return fail("no CA can sign");
    if (!keeps_key) {
        PGHERD_TRY(current.key, make_key());
    }
    const care::Validity valid =
        care::within(care::new_validity(tls.lifetime, observed.now), signer->certificate.valid);
    PGHERD_TRY(const Certificate issued, sign(names, valid, current.key, *signer));
    current.pem = issued.pem;
    current.renewal = care::renewal(issued.valid, tls.lifetime, observed.now);
    return current;
}

}  // namespace

GatewayCertificate current_gateway_certificate(const Observed& observed) {
    using kubernetes::secret_value;
    if (const std::string given = given_gateway_certificate(observed); !given.empty()) {
        const auto certificate =
            first_certificate(secret_value(observed.find(Kind::secret, given), "tls.crt"));
        const std::string host = kubernetes::gateway_host(observed.name, observed.name_space);
        return {.lacks_host = certificate && !is_valid_for(*certificate, host)};
    }
    const JsonObject& secret =
        observed.find_own(Kind::secret, kubernetes::gateway_secret_name(observed.name));
    const GatewayCertificate stored{.pem = secret_value(secret, "tls.crt"),
                                    .key = secret_value(secret, "tls.key")};
    return renewed_if_due(observed, stored).value_or(stored);
}

}  // namespace pgherd::kube_operator
