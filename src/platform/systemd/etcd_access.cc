#include "platform/systemd/etcd_access.h"

#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "platform/systemd/render_machine.h"

namespace pgherd {
namespace {

constexpr std::uint16_t kEtcdPort = 2379;

// Adds the server's scheme to `schemes` if it has one.
Result<Endpoint> read_server(std::string_view text, std::set<std::string>& schemes) {
    // The text is not repeated, as it may have a password in it.
    if (text.contains('@')) return invalid("specify credentials with --etcd-user and --etcd-password-file");
    std::string_view rest = trim(text);
    if (const std::size_t end = rest.find("://"); end != std::string_view::npos) {
        const std::string scheme = to_lower(rest.substr(0, end));
        if (scheme != "http" && scheme != "https")
            return invalid(fmt::format("\"{}\" must begin with http:// or https://", text));
        schemes.insert(scheme);
        rest.remove_prefix(end + 3);
        if (rest.ends_with('/')) rest.remove_suffix(1);
    }
    PGHERD_TRY(Endpoint server, parse_endpoint(rest, kEtcdPort));
    if (!is_host(server.host))
        return invalid(fmt::format("\"{}\" is neither HOST:PORT nor a URL without a path", text));
    return server;
}

Status check_pairs(const EtcdChoices& choices) {
    if (choices.cert_file.empty() != choices.key_file.empty())
        return invalid("--etcd-cert and --etcd-key must be specified together");
    if (choices.user.contains(':'))
        return invalid("--etcd-user takes only a user name; specify the password with --etcd-password-file");
    if (choices.user.empty() != choices.password_file.empty())
        return invalid("--etcd-user and --etcd-password-file must be specified together");
    return {};
}

}  // namespace

Result<EtcdAccess> etcd_access(const EtcdChoices& choices) {
    if (choices.servers.empty())
        return invalid("--etcd is required: members on several machines coordinate through etcd");
    PGHERD_CHECK(check_pairs(choices));
    EtcdAccess access;
    EtcdStore& store = access.store;
    std::set<std::string> schemes;
    for (const std::string& text : split(join(choices.servers, ","), ',')) {
        auto server = read_server(text, schemes);
        if (!server) return std::unexpected(with_context(server.error(), "--etcd"));
        store.endpoints.push_back(std::move(*server));
    }
    store.https = schemes.contains("https") || !choices.ca_file.empty() || !choices.cert_file.empty();
    if (store.https && schemes.contains("http"))
        return invalid(
            "--etcd: an http:// server cannot be combined with https:// servers or with certificates");
    const auto copy = [&](const char* option, const std::string& source, const std::string& path,
                          bool secret) {
        if (source.empty()) return std::string();
        access.files.push_back({option, source, path, secret});
        return path;
    };
    const std::string tls = kMachineTlsDir, secrets = kMachineSecretsDir;
    store.tls.ca_file = copy("--etcd-cacert", choices.ca_file, tls + "/etcd-ca.crt", false);
    // Some files with a certificate hold its key as well.
    store.tls.cert_file = copy("--etcd-cert", choices.cert_file, tls + "/etcd.crt", true);
    store.tls.key_file = copy("--etcd-key", choices.key_file, tls + "/etcd.key", true);
    store.password_file =
        copy("--etcd-password-file", choices.password_file, secrets + "/etcd-password", true);
    store.username = choices.user;
    return access;
}

}  // namespace pgherd
