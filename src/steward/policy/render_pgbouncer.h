// PgBouncer's files, and the service that runs it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/access.h"
#include "cluster/spec/care.h"
#include "cluster/spec/client_rules.h"
#include "cluster/spec/connection_policy.h"
#include "lib/base/endpoint.h"
#include "lib/base/tls_files.h"
#include "steward/policy/pgbouncer_versions.h"
#include "steward/policy/pooler.h"
#include "supervisor/plan/layer.h"

namespace pgherd {

// Where Debian's package puts it, which is not on the PATH of ordinary users.
inline constexpr const char* kPgbouncer = "/usr/sbin/pgbouncer";
// Another name for the database `postgres`, and so a second pool for looking up passwords.
inline constexpr const char* kSpareLookup = "pgherd_spare_lookup";
// Cleans a server connection between two transactions. By the comment, pg_stat_activity shows which sessions
// belong to a pooler.
inline constexpr const char* kPoolerReset = "DISCARD ALL /* pgherd pooler */";

struct PoolerLogin {
    std::string role;
    std::string password;
    bool operator==(const PoolerLogin&) const = default;
};

struct PgbouncerSpec {
    PoolerWish wish;  // with only those `settings` that this version accepts
    care::PgbouncerVersion version;
    int postgres_major = 0;         // 0 = not known
    std::vector<Endpoint> servers;  // all with one port, in turn; at least one
    Endpoint listen;
    std::string directory;  // of its socket; the console is there, too
    std::string users_file;
    std::string hba_file;
    std::string login;           // the role that looks up passwords; the file has its password
    std::string password_query;  // with which it does that
    care::PoolSizes sizes;
    TlsFiles tls;  // offered to clients; cert_file empty = none
    bool tls_required = false;
    TlsPolicy tls_policy = {};
    std::string server_sslmode;  // as libpq's; empty = none
    std::string server_ca_file;
};
std::string render_pgbouncer_ini(const PgbouncerSpec& spec);
// The part of such a text that says where clients are led.
std::string pgbouncer_servers(std::string_view ini);
bool pgbouncer_routes_to(std::string_view ini, const Endpoint& server);
// The value of a setting in such a text; "0" if it has none.
std::string pgbouncer_setting(std::string_view ini, std::string_view name);
// libpq's parameters for its admin console, which admits PgBouncer's own system user without a password.
std::map<std::string, std::string> pgbouncer_console(const std::string& directory, std::uint16_t port);
// `users` have only networks as places.
// `rules`: the cluster spec's, which do not apply to `own_users`.
std::string render_pgbouncer_hba(const Restrictions& users, const std::vector<ClientRule>& rules = {},
                                 const std::vector<std::string>& own_users = {});
// Names that the file cannot hold are left out.
std::string render_pgbouncer_users(const std::vector<PoolerLogin>& logins);
// Reads what render_pgbouncer_users() has written.
std::vector<PoolerLogin> read_pgbouncer_users(std::string_view text);

// `program`: PgBouncer's path. `what`: for people. Another version gives another description, and so a
// restart.
supervise::Service pgbouncer_service(const std::string& program, const care::PgbouncerVersion& version,
                                     const std::string& ini, const std::string& what);

}  // namespace pgherd
