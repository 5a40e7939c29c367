// Undoes changes by SQL to a role with which one of the steward's programs logs in.
#pragma once

#include <string>

#include "lib/ports/log.h"
#include "postgres/sql/connection.h"

namespace pgherd::steward {

// Afterwards `role`, which exists, may log in without a limit, has the rights of `group`, and has no setting
// that takes these away. `session` is the superuser's, on the primary.
Async<void> keep_login(sql::Connection& session, Log& log, std::string role, std::string group,
                       Instant deadline);

}  // namespace pgherd::steward
