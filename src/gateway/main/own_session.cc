#include "gateway/main/own_session.h"

#include <fmt/format.h>

#include "postgres/sql/own_session.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kOwnAnswer = std::chrono::seconds(5);
constexpr Duration kAfterOutage = std::chrono::milliseconds(20);
constexpr Duration kAfterRefusal = std::chrono::milliseconds(500);  // each one is a line in the server's log
constexpr std::size_t kLongestApplicationName = 63;

}  // namespace

bool is_outage(const Error& error) {
    return (error.code == ErrorCode::unavailable || error.code == ErrorCode::timeout) &&
           !sql::refused_by_running_server(error);
}

std::string OwnSession::application_name(const std::string& gateway, bool ready) {
    const std::string prefix = ready ? "pgherd gateway " : "pgherd gateway (starting) ";
    // PostgreSQL would rewrite non-ASCII bytes, in a way that depends on its version.
    std::string name;
    for (const unsigned char byte : gateway)
        name += byte < 0x80 ? std::string(1, static_cast<char>(byte)) : fmt::format("%{:02X}", byte);
    const std::size_t room = kLongestApplicationName - prefix.size();
    return prefix + name.substr(name.size() - std::min(room, name.size()));  // pods differ at the end
}

Async<void> OwnSession::show_ready() {
    PGHERD_CO_CHECK(co_await query("SELECT set_config('application_name', $1, false)",
                                   {application_name(settings_.config.name, true)}));
    co_return Status();
}

Async<sql::Table> OwnSession::query(std::string sql, std::vector<std::string> parameters) {
    used_ = true;
    // The running query is not shared: its snapshot may predate a change that this caller must see.
    for (std::size_t at = 1; at < queue_.size(); ++at) {
        const std::shared_ptr<Request> same = queue_[at];
        if (same->sql != sql || same->parameters != parameters) continue;
        while (!same->answer) co_await same->changed.wait(Instant::max());
        co_return *same->answer;
    }
    const auto request = std::make_shared<Request>(Request{std::move(sql), std::move(parameters)});
    queue_.push_back(request);
    while (queue_.front() != request) co_await request->changed.wait(Instant::max());
    Result<sql::Table> answer = co_await query_now(request->sql, request->parameters);
    request->answer = answer;
    request->changed.notify();
    queue_.pop_front();
    if (!queue_.empty()) queue_.front()->changed.notify();
    co_return answer;
}

// That an open connection has been closed, or its role dropped after a change of the password, shows only
// when it is used. All queries are safe to repeat.
Async<sql::Table> OwnSession::query_now(std::string sql, std::vector<std::string> parameters) {
    if (connection_ && connection_->ok()) {
        Result<sql::Table> answer = co_await connection_->query(sql, parameters, after(kOwnAnswer));
        if (answer || (connection_->ok() && answer.error().sqlstate != sql::kInsufficientPrivilege))
            co_return answer;
        connection_.reset();
    }
    if (boottime_now() < retry_at_) co_return std::unexpected(failure_);
    if (const Status opened = co_await open(); !opened) {
        failure_ = opened.error();
        retry_at_ = after(sql::refused_by_running_server(failure_) ? kAfterRefusal : kAfterOutage);
        co_return std::unexpected(failure_);
    }
    co_return co_await connection_->query(std::move(sql), std::move(parameters), after(kOwnAnswer));
}

Async<void> OwnSession::open() {
    connection_.reset();
    const GatewayConfig config = settings_.config;
    std::vector<OwnLogins::Login> candidates;
    for (const OwnLogins::Login& login : {logins_.proven, OwnLogins::Login{config.login, settings_.password},
                                          OwnLogins::Login{logins_.announced, settings_.password}})
        if (!login.role.empty() && std::ranges::count(candidates, login) == 0) candidates.push_back(login);
    const bool may_lack_tls = server_.may_lack_tls && !settings_.server_tls.always;
    Status outcome;
    for (const OwnLogins::Login& login : candidates) {
        sql::ConnectionParameters parameters{
            {"host", server_.address.host},
            {"port", std::to_string(server_.address.port)},
            {"user", login.role},
            {"password", login.password},
            {"dbname", config.database},
            {"application_name", application_name(config.name, false)},
            {"sslmode", may_lack_tls ? "prefer" : config.sslmode},
            {"sslrootcert", may_lack_tls ? "" : config.sslrootcert},
            {"gssencmode", "disable"},
            {"keepalives_idle", "5"},
            {"keepalives_interval", "2"},
            {"tcp_user_timeout", "5000"},
            {"client_encoding", "SQL_ASCII"},
            {"options", sql::usual_settings() + " -c search_path=pg_catalog -c tcp_keepalives_idle=15 "
                                                "-c tcp_keepalives_interval=5 -c tcp_user_timeout=30000"}};
        auto opened = co_await sql::Connection::open(std::move(parameters), after(kOwnAnswer));
        if (opened) {
            connection_ = std::move(*opened);
            logins_.proven = login;
            co_return Status();
        }
        outcome = std::unexpected(opened.error());
        if (opened.error().code != ErrorCode::denied) break;
    }
    co_return outcome;
}

}  // namespace pgherd::gateway
