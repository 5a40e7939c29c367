#include "platform/container/certificates.h"

#include <chrono>
#include <filesystem>
#include <variant>

#include <fmt/format.h>

#include "cluster/spec/care.h"
#include "lib/base/files.h"
#include "lib/x509/tending.h"

namespace pgherd::container {
namespace {

namespace fs = std::filesystem;

// As cert-manager and `kubectl create secret tls` name them. Such a certificate cannot know the address of a
// pod.
Status take_mounted(Settings& settings) {
    const std::string& directory = settings.tls_dir;
    MemberSpec& member = settings.member;
    member.tls = {.ca_file = directory + "/ca.crt",
                  .cert_file = directory + "/tls.crt",
                  .key_file = directory + "/tls.key"};
    member.certificate_has_host = false;
    // pgBackRest's server admits clients by their common name, which a shared issuer signs for anybody. Other
    // pods could not verify it anyway.
    if (std::holds_alternative<KubernetesStore>(settings.cluster.store)) member.backup_port = 0;
    for (const std::string& file : {member.tls.key_file, member.tls.ca_file}) {
        PGHERD_TRY(const bool there, is_there(file));
        if (!there)
            return fail(ErrorCode::not_found,
                        fmt::format("{} exists, but {} does not; members verify one another, so mount a "
                                    "Secret with the keys tls.crt, tls.key and ca.crt",
                                    member.tls.cert_file, file));
    }
    return {};
}

Status make_directory(const fs::path& path) {
    std::error_code error;
    fs::create_directories(path, error);
    if (error) return fail(fmt::format("cannot create {}: {}", path.string(), error.message()));
    return {};
}

}  // namespace

Status prepare_certificates(Settings& settings) {
    MemberSpec& member = settings.member;
    PGHERD_TRY(const bool is_mounted, is_there(settings.tls_dir + "/tls.crt"));
    if (is_mounted) return take_mounted(settings);
    member.ca_key_file = settings.secrets_dir + "/ca.key";
    PGHERD_TRY(const bool has_ca_key, is_there(member.ca_key_file));
    if (!has_ca_key) {
        member.ca_key_file.clear();
        if (settings.shared) return {};
        const fs::path own = fs::path(member.data_dir).parent_path() / "authority";
        PGHERD_CHECK(make_directory(own));
        member.ca_key_file = own / "ca.key";
    }
    const std::string directory = settings.run_dir + "/tls";
    PGHERD_CHECK(make_directory(directory));
    member.tls = tls_files_in(directory);
    AuthorityFiles authority(member.ca_key_file);
    authority.name = "pgherd " + settings.cluster.scope;
    authority.copied = settings.shared;
    std::vector<std::string> names{member.host};
    names.insert(names.end(), settings.host_names.begin(), settings.host_names.end());
    const TlsWish usual;  // the steward goes over to other lifetimes, if the cluster has them
    const WallTime now = wall_now();
    const auto tended = tend_member({member.tls.cert_file, member.tls.key_file, member.tls.ca_file},
                                    authority, names, {usual.lifetime, usual.ca_lifetime}, now);
    if (!tended)
        return std::unexpected(with_context(tended.error(), "cannot create this member's certificate"));
    return {};
}

}  // namespace pgherd::container
