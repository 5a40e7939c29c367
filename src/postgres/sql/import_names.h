// The names that an import gives to its databases. It publishes them as lines of a comment, "STATE NAME",
// which every role can read, and which changes in the same transaction as the import's state.
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

namespace pgherd::sql {

inline constexpr std::string_view kImporting = "importing";
// The import has given up by itself. Applications may still list this cluster before the source, so the name
// stays reserved until an administrator cancels the import.
inline constexpr std::string_view kImportAbandoned = "abandoned";
inline constexpr std::string_view kImportCancelled = "cancelled";

// A table with the columns `state` and `name`, for the database postgres. Only a superuser's schema counts.
inline constexpr std::string_view kImportNames = R"(
(SELECT split_part(line, ' ', 1) AS state, substr(line, strpos(line, ' ') + 1) AS name FROM pg_namespace,
   unnest((string_to_array(obj_description(oid, 'pg_namespace'), E'\n'))[2:]) line
 WHERE nspname = 'pgherd_import' AND pg_has_role(nspowner, 10::oid, 'USAGE')) import_names)";

// Not true if it has no rows. This costs less to plan than the table, for a query that runs at each login.
inline constexpr std::string_view kHasImportNames =
    R"(strpos(obj_description(to_regnamespace('pgherd_import'), 'pg_namespace'), E'\n') > 0)";

// Nobody but the import may create or open these.
inline std::string reserved_names_query() {
    return fmt::format("SELECT name FROM {} WHERE state <> '{}'", kImportNames, kImportCancelled);
}

// Whether a client that asks for this database should try its next host. `database` is an SQL expression.
inline std::string belongs_to_source(std::string_view database) {
    return fmt::format(
        "EXISTS (SELECT FROM {} WHERE name = {} AND (state <> '{}' OR NOT EXISTS (SELECT FROM pg_database "
        "WHERE datname = name)))",
        kImportNames, database, kImportCancelled);
}

}  // namespace pgherd::sql
