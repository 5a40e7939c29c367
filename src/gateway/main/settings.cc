#include "gateway/main/settings.h"

#include <array>
#include <climits>

#include <fmt/format.h>
#include <unistd.h>

#include "gateway/session/greeting.h"
#include "lib/base/files.h"
#include "lib/base/secret_file.h"

namespace pgherd::gateway {
namespace {

std::string own_host_name() {
    std::array<char, HOST_NAME_MAX + 1> name{};
    ::gethostname(name.data(), name.size() - 1);
    return name.data();
}

Result<ServerTls> load_server_tls(const GatewayConfig& config) {
    if (config.sslmode == "disable") return ServerTls{};
    const bool verifies = config.sslmode.starts_with("verify");
    PGHERD_TRY(TlsContext context,
               client_tls({.ca_file = verifies ? config.sslrootcert : "", .verify = verifies}));
    return ServerTls{.context = std::move(context),
                     .required = verifies || config.sslmode == "require",
                     .verifies_host = config.sslmode == "verify-full",
                     .always = !config.user.empty()};
}

Status add_user(Settings& settings, const std::string& user, const std::string& file) {
    PGHERD_TRY(SecretFile password, read_secret_file(file, "password file"));
    Result<std::string> verifier = scram_verifier(password.secret, random_bytes(16));
    if (!verifier) return std::unexpected(with_context(verifier.error(), file));
    settings.users[user] =
        std::make_shared<const KnownPassword>(std::move(password.secret), std::move(*verifier));
    settings.files.push_back(file);
    return {};
}

// Applications choose their gateways' names, so the agents keep those of each user apart.
Status load_application(Settings& settings) {
    GatewayConfig& config = settings.config;
    if (!config.ctl.tls.ca_file.empty()) PGHERD_CHECK(read_file(config.ctl.tls.ca_file, "rest_ca_file"));
    if (config.name.empty()) config.name = fmt::format("{}:{}", own_host_name(), config.listen.port);
    config.name = fmt::format("{}/{}", config.user, config.name);
    config.login = config.user;
    for (const auto& [user, file] : config.other_users) PGHERD_CHECK(add_user(settings, user, file));
    return add_user(settings, config.user, config.password_file);
}

}  // namespace

Result<Settings> load_settings(const std::string& path) {
    Settings settings;
    GatewayConfig& config = settings.config;
    PGHERD_TRY(const std::string text, read_file(path, "configuration file"));
    PGHERD_TRY(config, read_gateway_config(text, path));
    settings.files = {path,
                      config.password_file,
                      config.ctl.password_file,
                      config.cert_file,
                      config.key_file,
                      config.sslrootcert};
    if (!config.user.empty()) PGHERD_CHECK(load_application(settings));
    if (config.name.empty()) config.name = own_host_name();
    if (config.database.empty()) config.database = "postgres";
    PGHERD_TRY(const SecretFile password, read_secret_file(config.password_file, "password file"));
    settings.password = password.secret;
    if (!config.ctl.password_file.empty()) {
        PGHERD_TRY(const SecretFile rest, read_secret_file(config.ctl.password_file, "REST password file"));
        config.ctl.password = rest.secret;
    }
    if (!config.cert_file.empty()) {
        PGHERD_TRY(settings.client_tls,
                   server_tls({.cert_file = config.cert_file, .key_file = config.key_file}, "none"));
        offer_alpn(*settings.client_tls->native_handle());
    }
    PGHERD_TRY(settings.server_tls, load_server_tls(config));
    return settings;
}

}  // namespace pgherd::gateway
