#include "platform/machine/certificates.h"

#include <fmt/format.h>

#include "lib/base/random_password.h"
#include "lib/x509/authorities.h"
#include "lib/x509/tending.h"
#include "platform/machine/home.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::machine {
namespace {

constexpr Duration kInternalLifetime = std::chrono::years(100);

care::Lifetimes lifetimes_of(const ClusterCa& ca) {
    return {std::chrono::seconds(ca.lifetime), std::chrono::seconds(ca.ca_lifetime)};
}

}  // namespace

Result<ClusterKeys> make_cluster_keys(const std::string& scope) {
    ClusterKeys keys{.scope = scope};
    PGHERD_TRY(keys.roster_key, random_password());
    PGHERD_TRY(keys.ca_key, make_key());
    // It is valid from 1970, so that etcd also works on a machine that has booted without the right time.
    const care::Validity valid{WallTime(), care::new_validity(kInternalLifetime, wall_now()).until};
    PGHERD_TRY(const Certificate ca, make_authority("pgherd internal CA", valid, keys.ca_key));
    keys.ca = ca.pem;
    return keys;
}

Status issue_internal_certificate(const Identity& identity) {
    PGHERD_TRY(const auto cas, read_certificates(identity.cluster.ca, "the internal CA"));
    PGHERD_TRY(const std::string key, make_key());
    PGHERD_TRY(const Certificate own,
               sign({identity.self.address}, cas.front().valid, key, {cas.front(), identity.cluster.ca_key}));
    const TlsFiles files = tls_files_in(kInternalTlsDir);
    PGHERD_CHECK(put_file(files.ca_file, identity.cluster.ca));
    PGHERD_CHECK(put_file(files.key_file, key));
    return put_file(files.cert_file, own.pem);
}

void set_lifetimes(ClusterCa& ca, const TlsWish& wish) {
    ca.lifetime = std::chrono::ceil<std::chrono::seconds>(wish.lifetime).count();
    ca.ca_lifetime = std::chrono::ceil<std::chrono::seconds>(wish.ca_lifetime).count();
}

Status renew_ca(ClusterCa& ca, const std::string& scope) {
    PGHERD_TRY(Authorities authorities, Authorities::read(ca.certificates, ca.keys, "the roster"));
    PGHERD_CHECK(authorities.tend("pgherd " + scope, lifetimes_of(ca), wall_now()));
    ca.certificates = authorities.certificates();
    ca.keys = authorities.keys();
    return {};
}

Result<WallTime> renew_member_certificate(const ClusterCa& ca, const Entry& self) {
    AuthorityFiles authority(fmt::format("{}/ca.key", kAuthorityDir));
    authority.copied = true;
    PGHERD_CHECK(put_file(authority.certificates, ca.certificates));
    PGHERD_CHECK(put_file(authority.key, ca.keys));
    const TlsFiles files = tls_files_in(kMachineTlsDir);
    std::vector<std::string> names{self.name, self.address};
    names.insert(names.end(), self.host_names.begin(), self.host_names.end());
    return tend_member({files.cert_file, files.key_file, files.ca_file}, authority, names, lifetimes_of(ca),
                       wall_now());
}

}  // namespace pgherd::machine
