// The login with which PgBouncer looks up the passwords of users (see steward/policy/pooler_login.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "cluster/model/dynamic_config.h"
#include "postgres/sql/connection.h"
#include "steward/policy/pooler_login.h"

namespace pgherd::steward {

// Made from the password for replication, which all members have, so that nobody has to hand it on.
Result<std::string> pooler_password(const AgentConfig& agent, const DynamicConfig& config);

// What care::pooler_roles_query() gives.
std::vector<care::PoolerRole> pooler_roles(const sql::Table& answer);
// The role with this password, if there is one.
std::optional<std::string> login_with(const std::string& password,
                                      const std::vector<care::PoolerRole>& roles);

}  // namespace pgherd::steward
