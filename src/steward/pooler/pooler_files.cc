#include "steward/pooler/pooler_files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <thread>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "steward/policy/pooler.h"
#include "steward/pooler/pooler_password.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr int kUsualConnections = 100;
constexpr Duration kAnswer = 2s;  // of this member's server

int max_connections(const Situation& now) {
    const auto limit = now.config.parameters.find("max_connections");
    if (limit == now.config.parameters.end()) return kUsualConnections;
    return static_cast<int>(parse_int(limit->second).value_or(kUsualConnections));
}

// Those of the document, and `postgres`. What people have made by hand is not known here.
int databases(const Situation& now) {
    return 1 + static_cast<int>(std::ranges::count_if(
                   now.care.databases, [](const auto& entry) { return !entry.second.absent; }));
}

std::string option(const sql::ConnectionParameters& options, const std::string& name) {
    const auto found = options.find(name);
    return found == options.end() ? "" : found->second;
}

}  // namespace

std::vector<std::string> PoolerFiles::certificates(const Situation& now) const {
    const Settings& settings = tools_.settings;
    const auto& parameters = settings.agent.postgres.parameters;
    const auto certificate = parameters.find("ssl_cert_file"), key = parameters.find("ssl_key_file");
    const bool named = certificate != parameters.end() && key != parameters.end();
    const std::string& shown = named ? certificate->second : settings.tls_cert_file;
    if (!now.care.tls.enabled || ::access(shown.c_str(), R_OK) != 0) return {};
    return {shown, named ? key->second : settings.tls_key_file, settings.tls_ca_file};
}

sql::ConnectionParameters PoolerFiles::login_options(const Situation& now,
                                                     const std::vector<Endpoint>& servers) const {
    sql::ConnectionParameters options = tools_.settings.agent.postgres.replication.options;
    const bool all_offer_tls = std::ranges::none_of(now.members, [&](const auto& entry) {
        const MemberSeen& member = entry.second;
        return !member.offers_tls &&
               std::ranges::find(servers, Endpoint{member.host, member.port}) != servers.end();
    });
    if (!all_offer_tls) options = {{"sslmode", "prefer"}};
    return options;
}

Async<void> PoolerFiles::find_login(bool refused) {
    PGHERD_CO_TRY(const std::string password, pooler_password(tools_.settings.agent));
    const std::vector<PoolerLogin> known = read_pgbouncer_users(read_file(users_file()).value_or(""));
    login_is_former_ = false;
    if (!known.empty()) login_ = known.front();
    if (!known.empty() && login_.password == password && !refused) co_return Status{};
    // Without an answer, the members of a new cluster know what the first login will be called.
    auto role = co_await role_with(password);
    if (!role && known.empty()) role = care::next_pooler_login(kPoolerRole, {});
    if (!role) {
        login_is_former_ = login_.password != password;
        co_return Status{};
    }
    // The other PgBouncer of this member may still use the former one.
    std::vector<PoolerLogin> logins{{*role, password}};
    if (!known.empty() && known.front().role != *role) logins.push_back(known.front());
    login_ = logins.front();
    co_return write_users(logins);
}

// Error: there is none, as far as this member's server knows.
Async<std::string> PoolerFiles::role_with(std::string password) const {
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", after(kAnswer)));
    PGHERD_CO_TRY(const sql::Table found,
                  co_await session->query(care::pooler_roles_query(kPoolerRole), after(kAnswer)));
    if (auto role = login_with(password, pooler_roles(found))) co_return *role;
    co_return fail(ErrorCode::unavailable, "the password of the poolers has no login yet");
}

Status PoolerFiles::write_users(const std::vector<PoolerLogin>& logins) const {
    const std::string text = render_pgbouncer_users(logins);
    if (const auto there = read_file(users_file()); there && *there == text) return {};
    if (::mkdir(tools_.settings.directory.c_str(), 0700) != 0 && errno != EEXIST)
        return fail(fmt::format("cannot create {}: {}", tools_.settings.directory, std::strerror(errno)));
    return write_file_atomically(users_file(), text);
}

std::string PoolerFiles::configuration(const Situation& now, const Endpoint& listen,
                                       std::vector<Endpoint> servers) const {
    static const int cores = static_cast<int>(std::thread::hardware_concurrency());
    const care::PoolSizes sizes =
        care::pool_sizes(now.care.pooler, {.cores = cores,
                                           .max_connections = max_connections(now),
                                           .members = static_cast<int>(now.members.size()),
                                           .databases = databases(now)});
    const std::vector<std::string> files = certificates(now);
    const sql::ConnectionParameters options = login_options(now, servers);
    return render_pgbouncer_ini(
        {.wish = now.care.pooler,
         .servers = std::move(servers),
         .listen = listen,
         .directory = tools_.settings.directory,
         .users_file = users_file(),
         .login = login_.role,
         .pool_size = sizes.each,
         .database_size = sizes.database,
         .tls = files.empty() ? TlsFiles{} : TlsFiles{.cert_file = files[0], .key_file = files[1]},
         .tls_required = now.care.tls.required,
         .server_sslmode = option(options, "sslmode"),
         .server_ca_file = option(options, "sslrootcert")});
}

}  // namespace pgherd::steward
