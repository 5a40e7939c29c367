#include "steward/pooler/pooler_password.h"

#include <fmt/format.h>

#include "cluster/patroni/site_state.h"
#include "postgres/scram/scram.h"
#include "steward/policy/render_pgbouncer.h"

namespace pgherd::steward {

Result<std::string> pooler_password(const AgentConfig& agent, const DynamicConfig& config) {
    const PostgresConfig& server = agent.postgres;
    const std::string& secret =
        server.replication.password.empty() ? server.superuser.password : server.replication.password;
    if (secret.empty())
        return fail(
            "the pooler requires a replication password (postgresql.authentication.replication), from which "
            "its own is derived");
    return derived_password(secret,
                            fmt::format("{} {}", kPoolerRole, name_for_logins(config.site, agent.scope)));
}

std::vector<care::PoolerRole> pooler_roles(const sql::Table& answer) {
    std::vector<care::PoolerRole> roles;
    for (std::size_t row = 0; row < answer.rows.size(); ++row)
        roles.push_back({.name = answer.at(row, "name"),
                         .verifier = answer.at(row, "verifier"),
                         .can_log_in = answer.at(row, "can_log_in") == "t",
                         .ends = answer.at(row, "ends") == "t",
                         .over = answer.at(row, "over") == "t"});
    return roles;
}

std::optional<std::string> login_with(const std::string& password,
                                      const std::vector<care::PoolerRole>& roles) {
    for (const care::PoolerRole& role : roles)
        if (role.name != kPoolerRole && role.can_log_in && scram_accepts(role.verifier, password))
            return role.name;
    return std::nullopt;
}

}  // namespace pgherd::steward
