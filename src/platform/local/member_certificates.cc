#include "platform/local/member_certificates.h"

#include <algorithm>

#include "cluster/spec/care.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/x509/tending.h"
#include "postgres/host/conf_file.h"

namespace pgherd::local {
namespace {

bool sets_certificate(const std::filesystem::path& file) {
    return std::ranges::any_of(split(read_file(file).value_or(""), '\n'), [](const std::string& line) {
        const auto setting = postgres::parse_conf_line(line);
        return setting && setting->name == "ssl_cert_file";
    });
}

}  // namespace

std::set<std::string> members_with_certificates(const Directory& directory, const Description& description) {
    std::set<std::string> names;
    for (const LocalMember& member : description.members) {
        const std::filesystem::path data = directory.data(member.name);
        std::error_code ignored;
        if (sets_certificate(data / "postgresql.auto.conf") ||
            sets_certificate(data / "postgresql.base.conf") ||
            (std::filesystem::exists(data / "server.crt", ignored) &&
             std::filesystem::exists(data / "server.key", ignored)))
            names.insert(member.name);
    }
    return names;
}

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
