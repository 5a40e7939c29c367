#include "steward/core/tools.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/config/rendering.h"
#include "postgres/host/datadir.h"
#include "postgres/sql/own_session.h"

namespace pgherd::steward {
namespace {

// Lines of postmaster.pid. Where the server listens stands there, whatever its configuration says by now.
constexpr std::size_t kPort = 3;
constexpr std::size_t kSocketDirectory = 4;

Result<sql::ConnectionParameters> address_of_server(const AgentConfig& agent) {
    const auto pid_file = read_file(agent.postgres.data_dir + "/postmaster.pid");
    if (!pid_file) return fail(ErrorCode::unavailable, "PostgreSQL is not running on this member");
    const std::vector<std::string> lines = split(*pid_file, '\n');
    // A standalone backend, as in initdb, has a negative number. It names a port on which it does not listen.
    if (lines.size() <= kSocketDirectory || lines.front().starts_with('-'))
        return fail(ErrorCode::unavailable, "PostgreSQL is starting");
    return sql::ConnectionParameters{
        {"host", lines[kSocketDirectory].empty() ? "127.0.0.1" : lines[kSocketDirectory]},
        {"port", std::string(trim(lines[kPort]))}};
}

Result<sql::ConnectionParameters> login_at_server(const AgentConfig& agent, std::string database,
                                                  std::string application_name) {
    const PostgresConfig& server = agent.postgres;
    PGHERD_TRY(sql::ConnectionParameters parameters, address_of_server(agent));
    for (const auto& [name, value] : server.superuser.options) parameters.emplace(name, value);
    parameters["user"] = server.superuser.username;
    // The agent keeps the password there that counts now.
    parameters["passfile"] = postgres::password_file_path(agent);
    parameters["dbname"] = std::move(database);
    parameters["application_name"] = std::move(application_name);
    parameters["gssencmode"] = "disable";
    parameters["options"] = sql::superuser_settings();
    return parameters;
}

}  // namespace

Status Tools::make_directory(const std::string& path) const {
    PGHERD_TRY(const auto owner, identity());
    return postgres::make_directory(owner, path);
}

Status Tools::write_file(const std::string& path, std::string_view content, Sync sync) const {
    PGHERD_TRY(const auto owner, identity());
    return postgres::write_file(owner, path, content, 0600, sync);
}

int Tools::data_major() const {
    return postgres::data_version(data_dir()).value_or(0).value_or(0);
}

Result<sql::ConnectionParameters> Tools::server_address() const {
    return address_of_server(settings.agent);
}

Result<sql::ConnectionParameters> Tools::superuser_login(std::string database,
                                                         std::string application_name) const {
    return login_at_server(settings.agent, std::move(database), std::move(application_name));
}

Async<std::unique_ptr<sql::Connection>> Tools::connect(std::string database, Instant deadline,
                                                       std::string application_name) const {
    return connect_as_superuser(settings.agent, std::move(database), deadline, std::move(application_name));
}

Async<sql::Table> Tools::query(std::string sql, Duration patience) const {
    const Instant deadline = after(patience);
    PGHERD_CO_TRY(const auto session, co_await connect("postgres", deadline));
    co_return co_await session->query(std::move(sql), deadline);
}

sql::ConnectionParameters Tools::login_at(const api::ClusterMember& peer, const Credentials& user,
                                          std::string database) const {
    const Upstream address{.host = peer.host, .port = peer.port, .offers_tls = peer.tls.value_or(true)};
    sql::ConnectionParameters parameters = postgres::replication_conninfo(settings.agent, address);
    postgres::add_options(parameters, user, address);
    parameters["user"] = user.username;
    parameters["passfile"] = postgres::password_file_path(settings.agent);
    parameters["dbname"] = std::move(database);
    parameters["application_name"] = "pgherd steward";
    return parameters;
}

Async<std::unique_ptr<sql::Connection>> connect_as_superuser(const AgentConfig& agent, std::string database,
                                                             Instant deadline, std::string application_name) {
    PGHERD_CO_TRY(auto parameters, login_at_server(agent, std::move(database), std::move(application_name)));
    co_return co_await sql::Connection::open(std::move(parameters), deadline);
}

std::string own_program() {
    constexpr std::string_view kReplaced = " (deleted)";
    std::string path = std::filesystem::read_symlink("/proc/self/exe").string();
    if (path.ends_with(kReplaced)) path.resize(path.size() - kReplaced.size());
    return path;
}

std::string server_instance(const std::string& data_dir) {
    const auto lines = split(read_file(data_dir + "/postmaster.pid").value_or(""), '\n');
    return lines.size() > 2 ? lines[0] + " " + lines[2] : "";
}

}  // namespace pgherd::steward
