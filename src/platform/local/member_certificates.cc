#include "platform/local/member_certificates.h"

#include "cluster/spec/care.h"
#include "lib/x509/tending.h"

namespace pgherd::local {

Status prepare_certificates(const Directory& directory, const std::string& member) {
    const std::string folder = directory.tls(member).string();
    const MemberFiles files{folder + "/server.crt", folder + "/server.key", folder + "/ca.crt"};
    AuthorityFiles authority(directory.ca_key().string());
    authority.name = "pgherd up";
    const TlsWish usual;  // a steward goes over to other lifetimes, if the cluster has them
    const WallTime now = wall_now();
    const auto tended = tend_member(files, authority, {"localhost", "127.0.0.1", "::1"},
                                    {usual.lifetime, usual.ca_lifetime}, now);
    if (!tended) return std::unexpected(with_context(tended.error(), "cannot prepare TLS for " + member));
    return {};
}

}  // namespace pgherd::local
