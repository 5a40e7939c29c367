// Reads from a database's catalogs which collations it depends on, and their versions. No table of a user is
// read or locked.
#pragma once

#include "postgres/sql/connection.h"
#include "steward/policy/collations.h"

namespace pgherd::steward {

// The names of the database are left for the caller to fill in.
Async<care::DatabaseCollations> read_collations(sql::Connection& session, int major, Instant deadline);
// Of all built-in collations, whether they are used or not.
Async<care::CollationVersions> read_built_in_versions(sql::Connection& session, Instant deadline);

}  // namespace pgherd::steward
