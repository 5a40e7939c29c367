// What the PgBouncers of this member read: their users, and the texts of their configurations.
#pragma once

#include <string>
#include <vector>

#include "lib/base/endpoint.h"
#include "steward/core/situation.h"
#include "steward/core/tools.h"
#include "steward/policy/render_pgbouncer.h"

namespace pgherd::steward {

class PoolerFiles {
  public:
    explicit PoolerFiles(const Tools& tools) : tools_(tools) {}

    // Certificate, key and authorities; none if clients get no TLS. Clients see the certificate that
    // PostgreSQL shows them, which may be another one than members show one another.
    std::vector<std::string> certificates(const Situation& now) const;
    // How PgBouncer and its steward connect to these servers. One that has no TLS yet is not asked for it.
    sql::ConnectionParameters login_options(const Situation& now, const std::vector<Endpoint>& servers) const;
    // Sees to it that PgBouncer has a login that PostgreSQL accepts. A new password gives another login,
    // which the primary makes at its own time. Until it has arrived in this member's copy, the former one
    // stays. `refused`: the primary has not accepted the one that is in use.
    Async<void> find_login(bool refused = false);
    const PoolerLogin& login() const { return login_; }
    bool login_is_former() const { return login_is_former_; }
    // `servers`: all with one port, at least one.
    std::string configuration(const Situation& now, const Endpoint& listen,
                              std::vector<Endpoint> servers) const;

  private:
    std::string users_file() const { return tools_.settings.directory + "/pgbouncer.users"; }

    Async<std::string> role_with(std::string password) const;
    Status write_users(const std::vector<PoolerLogin>& logins) const;

    const Tools& tools_;
    PoolerLogin login_;
    bool login_is_former_ = false;
};

}  // namespace pgherd::steward
