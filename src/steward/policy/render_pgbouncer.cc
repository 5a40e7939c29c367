// What is set here and why it is not PgBouncer's default: clients wait for a primary instead of being
// refused, and none of PgBouncer's own pauses after a failure stands in the way once there is one.
#include "steward/policy/render_pgbouncer.h"

#include <map>

#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLoginGrace = 5s;  // beyond the time for which a client may wait for a primary

std::string_view to_text(PoolMode mode) {
    return mode == PoolMode::session ? "session" : mode == PoolMode::statement ? "statement" : "transaction";
}

std::string seconds(Duration duration) {
    return fmt::format("{:g}", std::chrono::duration<double>(duration).count());
}

std::string hosts(const std::vector<Endpoint>& servers) {
    std::vector<std::string> names;
    for (const Endpoint& server : servers) names.push_back(server.host);
    return join(names, ",");
}

using Parameters = std::map<std::string, std::string>;

void put_tls(Parameters& parameters, const PgbouncerSpec& spec) {
    if (!spec.tls.cert_file.empty()) {
        parameters["client_tls_sslmode"] = spec.tls_required ? "require" : "prefer";
        parameters["client_tls_cert_file"] = spec.tls.cert_file;
        parameters["client_tls_key_file"] = spec.tls.key_file;
        // Without one PgBouncer reads all authorities of the system at each RELOAD, which takes it 50 ms.
        parameters["client_tls_ca_file"] =
            spec.server_ca_file.empty() ? spec.tls.cert_file : spec.server_ca_file;
    }
    if (!spec.server_sslmode.empty()) parameters["server_tls_sslmode"] = spec.server_sslmode;
    if (!spec.server_ca_file.empty()) parameters["server_tls_ca_file"] = spec.server_ca_file;
}

}  // namespace

std::string render_pgbouncer_ini(const PgbouncerSpec& spec) {
    Parameters parameters{
        {"listen_addr", spec.listen.host},
        {"listen_port", std::to_string(spec.listen.port)},
        {"unix_socket_dir", spec.directory},
        {"unix_socket_mode", "0700"},
        // Passwords are SCRAM verifiers or MD5 hashes, whatever the server has.
        {"auth_type", "md5"},
        {"auth_file", spec.users_file},
        {"auth_query", "SELECT name, password FROM pgherd.login($1)"},
        {"pool_mode", std::string(to_text(spec.wish.mode))},
        {"max_client_conn", std::to_string(spec.wish.max_clients)},
        {"default_pool_size", std::to_string(spec.pool_size)},
        {"max_db_connections", std::to_string(spec.database_size)},
        {"query_wait_timeout", seconds(spec.wish.hold)},
        {"client_login_timeout", seconds(spec.wish.hold + kLoginGrace)},
        {"server_login_retry", "0.01"},
        {"server_connect_timeout", "5"},
        // A host that is gone says nothing; after ten seconds its clients are told.
        {"tcp_keepidle", "5"},
        {"tcp_keepintvl", "2"},
        {"tcp_keepcnt", "3"},
        {"tcp_user_timeout", "10000"},
        // Drivers send these, and PgBouncer would refuse them.
        {"ignore_startup_parameters", "extra_float_digits,options"},
        {"log_connections", "0"},
        {"log_disconnections", "0"},
        {"log_stats", "0"},
    };
    put_tls(parameters, spec);
    for (const auto& [name, value] : spec.wish.settings) parameters[name] = value;
    std::string text = fmt::format(
        "; Written by pgherd. Settings of your own belong into the cluster's configuration: "
        "pgherd.pooler.settings.\n[databases]\n* = host={} port={} auth_user={}\n\n[pgbouncer]\n",
        hosts(spec.servers), spec.servers.front().port, spec.login);
    for (const auto& [name, value] : parameters) text += fmt::format("{} = {}\n", name, value);
    return text;
}

std::string render_pgbouncer_users(const std::vector<PoolerLogin>& logins) {
    std::string text;
    for (const PoolerLogin& login : logins)
        text += fmt::format("\"{}\" \"{}\"\n", login.role, login.password);
    return text;
}

std::vector<PoolerLogin> read_pgbouncer_users(std::string_view text) {
    constexpr std::size_t kParts = 5;  // what lies between the quotes of a line, and around them
    std::vector<PoolerLogin> logins;
    for (const std::string& line : split(text, '\n'))
        if (const auto parts = split(line, '"'); parts.size() == kParts)
            logins.push_back({parts[1], parts[3]});
    return logins;
}

supervise::Service pgbouncer_service(const std::string& program, const std::string& ini,
                                     const std::string& what) {
    supervise::Service service;
    service.summary = what;
    service.startup = "enabled";
    service.override = "replace";
    service.command = join_command({program, ini});
    service.backoff_delay = 100ms;
    service.backoff_limit = 5s;
    return service;
}

}  // namespace pgherd
