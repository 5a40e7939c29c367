#include "gateway/main/report_password.h"

#include <fmt/format.h>

#include "gateway/session/session.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kOwnLoginTime = std::chrono::seconds(5);

Async<std::string> derive_at_login(Settings settings, Server server) {
    const GatewayConfig& config = settings.config;
    const Startup startup{.user = config.user, .database = config.database};
    const Credentials credentials{.password = settings.users.at(config.user)};
    const auto waker = std::make_shared<Waker>(co_await asio::this_coro::executor);
    waker->set_deadline(after(kOwnLoginTime));
    Outcome<Backend> backend =
        co_await Backend::open(waker, std::move(server), {startup, credentials, settings.server_tls});
    if (backend) backend->terminate();
    // The salt comes before the server checks its limits of connections.
    if (!backend && backend.error().sqlstate != errcode::kTooManyConnections)
        co_return fail(
            is_transient(backend.error()) ? ErrorCode::unavailable : ErrorCode::denied,
            fmt::format(R"(cannot log in to database "{}": {})", startup.database, backend.error().message));
    const std::optional<ScramKeys> keys = credentials.password->latest_keys();
    if (!keys && !backend) co_return fail(ErrorCode::unavailable, backend.error().message);
    if (!keys) co_return fail(ErrorCode::denied, "the server did not ask for a password with scram-sha-256");
    co_return derived_password(keys->server, api::kGatewayReportPurpose);
}

}  // namespace

void ReportPassword::obtain_if_missing() {
    if (is_missing()) renew();
}

asio::awaitable<void> ReportPassword::derive(bool was_refused) {
    if (!settings_.is_for_application() || !primary_ || std::exchange(is_deriving_, true)) co_return;
    const std::string member = primary_->member;
    const Result<std::string> derived = co_await derive_at_login(settings_, *primary_);
    is_deriving_ = false;
    if (!derived) co_return listener_(member, std::unexpected(derived.error()));
    if (std::exchange(text_, *derived) != *derived) co_return listener_(member, Status());
    if (!was_refused) co_return;
    const std::string message = fmt::format(
        R"(the leader does not accept this gateway; the password of user "{}" must be set by the cluster spec)",
        settings_.config.user);
    listener_(member, fail(ErrorCode::denied, message));
}

}  // namespace pgherd::gateway
