// The names that a running import will give its databases. It publishes them as the lines of a comment, which
// every role can read, and which changes in the transaction that opens these databases.
#pragma once

#include <string_view>

namespace pgherd::sql {

// An expression of type text[] for the database postgres; NULL without an import.
inline constexpr std::string_view kNamesBeingImported =
    "(SELECT (string_to_array(obj_description(oid, 'pg_namespace'), E'\\n'))[2:] FROM pg_namespace WHERE "
    "nspname = 'pgherd_import' AND pg_has_role(nspowner, 10::oid, 'USAGE'))::text[]";

}  // namespace pgherd::sql
