#include "gateway/main/report_password.h"

#include "gateway/session/backend.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kOwnLoginTime = std::chrono::seconds(5);

}  // namespace

Async<std::string> derive_report_password(Settings settings, Server server) {
    const GatewayConfig& config = settings.config;
    const Startup startup{.user = config.user,
                          .database = config.database.empty() ? "postgres" : config.database};
    const Credentials credentials{.password = settings.users.at(config.user)};
    const auto waker = std::make_shared<Waker>(co_await asio::this_coro::executor);
    waker->set_deadline(after(kOwnLoginTime));
    Outcome<Backend> backend =
        co_await Backend::open(waker, std::move(server), {startup, credentials, settings.server_tls});
    if (backend) backend->terminate();
    // The salt comes before the server checks the database and the limits of connections.
    const std::optional<ScramKeys> keys = credentials.password->latest_keys();
    if (!keys || (!backend && backend.error().sqlstate == errcode::kInvalidPassword))
        co_return fail(backend ? "the server did not ask for a password with scram-sha-256"
                               : backend.error().message);
    co_return derived_password(keys->server, api::kGatewayReportPurpose);
}

}  // namespace pgherd::gateway
