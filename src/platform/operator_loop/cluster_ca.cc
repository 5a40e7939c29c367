#include "platform/operator_loop/cluster_ca.h"

#include "lib/x509/authorities.h"
#include "platform/kubernetes/object.h"

namespace pgherd::kube_operator {

Result<std::map<std::string, std::string>> current_ca(const std::string& cluster, const JsonObject& secret,
                                                      const TlsWish& tls, WallTime now) {
    const std::string certificates = kubernetes::secret_value(secret, "ca.crt");
    const std::string keys = kubernetes::secret_value(secret, "ca.key");
    if (keys.empty() && !certificates.empty()) return {};
    PGHERD_TRY(Authorities authorities, Authorities::read(certificates, keys, "ca.crt"));
    PGHERD_CHECK(authorities.tend("pgherd " + cluster, {tls.lifetime, tls.ca_lifetime}, now));
    return std::map<std::string, std::string>{{"ca.crt", authorities.certificates()},
                                              {"ca.key", authorities.keys()}};
}

}  // namespace pgherd::kube_operator
