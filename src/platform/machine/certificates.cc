#include "platform/machine/certificates.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/x509/authorities.h"
#include "lib/x509/tending.h"
#include "platform/machine/home.h"
#include "platform/roster/layout.h"
#include "platform/roster/token.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"

namespace pgherd::machine {
namespace {

constexpr Duration kInternalLifetime = std::chrono::years(100);

care::Lifetimes lifetimes_of(const ClusterCa& ca) {
    return {std::chrono::seconds(ca.lifetime), std::chrono::seconds(ca.ca_lifetime)};
}

std::vector<Certificate> certificates_in(const std::string& text) {
    return read_certificates(text, "").value_or(std::vector<Certificate>());
}

// Whether the file has a certificate that one of these CAs has signed.
bool is_issued_by(const std::string& file, const std::string& cas) {
    const std::vector<Certificate> own = certificates_in(read_file(file).value_or(""));
    return !own.empty() && std::ranges::any_of(certificates_in(cas), [&](const Certificate& ca) {
        return is_signed_by(own.front(), ca);
    });
}

bool has_internal_certificate(const Identity& identity, const TlsFiles& files) {
    const std::vector<Certificate> own = certificates_in(read_file(files.cert_file).value_or(""));
    return !own.empty() && own.front().subject == identity.self.address &&
           fits(own.front(), read_file(files.key_file).value_or("")) &&
           is_issued_by(files.cert_file, identity.cluster.ca);
}

}  // namespace

Result<ClusterKeys> make_cluster_keys(const std::string& scope) {
    ClusterKeys keys{.scope = scope};
    PGHERD_TRY(keys.roster_key, random_password());
    PGHERD_TRY(keys.ca_key, make_key());
    // It is valid from 1970, so that etcd also works on a machine that has booted without the right time.
    const care::Validity valid{WallTime(), care::new_validity(kInternalLifetime, wall_now()).until};
    // Two of them are trusted while the keys are replaced, so each needs a name of its own.
    PGHERD_TRY(const Certificate ca,
               make_authority("pgherd internal CA " + fingerprint_of(keys.ca_key), valid, keys.ca_key));
    keys.ca = ca.pem;
    return keys;
}

Result<bool> tend_internal_certificate(const Identity& identity) {
    const TlsFiles files = tls_files_in(kInternalTlsDir);
    const std::string trusted = identity.cluster.ca + (identity.spare ? identity.spare->ca : "");
    const bool trusts_them = read_file(files.ca_file).value_or("") == trusted;
    PGHERD_CHECK(put_file(files.ca_file, trusted));
    if (has_internal_certificate(identity, files)) return !trusts_them;
    PGHERD_TRY(const auto cas, read_certificates(identity.cluster.ca, "the internal CA"));
    PGHERD_TRY(const std::string key, make_key());
    PGHERD_TRY(const Certificate own,
               sign({identity.self.address}, cas.front().valid, key, {cas.front(), identity.cluster.ca_key}));
    PGHERD_CHECK(put_file(files.key_file, key));
    PGHERD_CHECK(put_file(files.cert_file, own.pem));
    return true;
}

Result<ClusterCa> read_ca(const std::string& directory) {
    const AuthorityFiles files(directory + "/ca.key");
    PGHERD_TRY(const std::string certificates, read_file(files.certificates, "CA certificate"));
    PGHERD_TRY(const std::string keys, read_file(files.key, "CA key"));
    PGHERD_TRY(const auto all, read_certificates(certificates, files.certificates));
    for (const std::string& key : read_keys(keys))
        for (const Certificate& ca : all)
            if (ca.authority && ca.valid.until > wall_now() && fits(ca, key))
                return ClusterCa{.certificates = certificates, .keys = keys};
    return invalid(fmt::format("{} has no key of an unexpired CA in {}", files.key, files.certificates));
}

bool shares_a_ca(const ClusterCa& one, const ClusterCa& other) {
    return std::ranges::any_of(certificates_in(one.certificates),
                               [&](const Certificate& ca) { return other.certificates.contains(ca.pem); });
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
    // Once the CAs before it have expired, the successor has nothing left to replace.
    const std::vector<Certificate> all = certificates_in(ca.certificates);
    if (!all.empty() && fits(all.front(), ca.successor_key)) ca.keys += std::exchange(ca.successor_key, "");
    return {};
}

Status add_successor_ca(ClusterCa& ca, const std::string& scope) {
    ClusterCa successor{.lifetime = ca.lifetime, .ca_lifetime = ca.ca_lifetime};
    PGHERD_CHECK(renew_ca(successor, scope));
    PGHERD_TRY(const auto all, read_certificates(ca.certificates, "the roster"));
    ca.certificates.clear();
    for (const Certificate& certificate : all)
        if (!fits(certificate, ca.successor_key)) ca.certificates += certificate.pem;
    ca.certificates += successor.certificates;
    ca.successor_key = successor.keys;
    return {};
}

Status switch_to_successor_ca(ClusterCa& ca) {
    for (const Certificate& certificate : certificates_in(ca.certificates))
        if (fits(certificate, ca.successor_key)) {
            ca.certificates = certificate.pem;
            ca.keys = std::exchange(ca.successor_key, "");
            return {};
        }
    return fail("the roster has no certificate for the new CA");
}

Result<WallTime> renew_member_certificate(const ClusterCa& ca, const Entry& self) {
    AuthorityFiles authority(fmt::format("{}/ca.key", kAuthorityDir));
    authority.copied = true;
    PGHERD_CHECK(put_file(authority.certificates, ca.certificates));
    PGHERD_CHECK(put_file(authority.key, ca.keys));
    const TlsFiles files = tls_files_in(kMachineTlsDir);
    // A key that may have leaked together with a retired CA must not get a certificate of the next one.
    if (!is_issued_by(files.cert_file, ca.certificates)) PGHERD_CHECK(postgres::remove_file(files.key_file));
    std::vector<std::string> names{self.name, self.address};
    names.insert(names.end(), self.host_names.begin(), self.host_names.end());
    return tend_member({files.cert_file, files.key_file, files.ca_file}, authority, names, lifetimes_of(ca),
                       wall_now());
}

}  // namespace pgherd::machine
