// The names by which charm, agent and steward know the Juju charm pgbouncer-k8s.
//
// That charm gets a superuser, with which it makes databases and users for its own clients.
// steward/policy/pgbouncer_charm.h says what it expects of the server.
#pragma once

#include <string>
#include <string_view>

namespace pgherd::pgbouncer_charm {

// A user who has this among its `roles` is that of such a charm. The role itself can do nothing.
inline constexpr std::string_view kRole = "pgherd_pgbouncer_charm";
// It connects to this database. No document may name it, because a pooler has its console under that name.
inline constexpr std::string_view kDatabase = "pgbouncer";

// It makes this second superuser to look up passwords, and knows only an MD5 hash of its password.
inline std::string lookup_user(std::string_view user) {
    return "pgbouncer_auth_" + std::string(user);
}

}  // namespace pgherd::pgbouncer_charm
