// PgBouncer's files, and the service that runs it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/care.h"
#include "lib/base/endpoint.h"
#include "lib/base/tls_files.h"
#include "supervisor/plan/layer.h"

namespace pgherd {

// Where Debian's package puts it.
inline constexpr const char* kPgbouncer = "/usr/sbin/pgbouncer";
// May look up passwords for PgBouncer, and do nothing else. The logins of the poolers are its members.
inline constexpr const char* kPoolerRole = "pgherd_pooler";

struct PoolerLogin {
    std::string role;
    std::string password;
    bool operator==(const PoolerLogin&) const = default;
};

struct PgbouncerSpec {
    PoolerWish wish;
    std::vector<Endpoint> servers;  // all with one port, in turn; at least one
    Endpoint listen;
    std::string directory;  // of its socket; the console is there, too
    std::string users_file;
    std::string login;      // the role that looks up passwords; the file has its password
    int pool_size = 0;      // server connections for one database and user
    int database_size = 0;  // … for one database
    TlsFiles tls;           // offered to clients; cert_file empty = none
    bool tls_required = false;
    std::string server_sslmode;  // as libpq's; empty = none
    std::string server_ca_file;
};
std::string render_pgbouncer_ini(const PgbouncerSpec& spec);
std::string render_pgbouncer_users(const std::vector<PoolerLogin>& logins);
// Reads what render_pgbouncer_users() has written.
std::vector<PoolerLogin> read_pgbouncer_users(std::string_view text);

// `program`: PgBouncer's path. `what`: for people.
supervise::Service pgbouncer_service(const std::string& program, const std::string& ini,
                                     const std::string& what);

}  // namespace pgherd
