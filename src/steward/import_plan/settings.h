// The settings of roles and databases. An `entry` is "name=value", as pg_db_role_setting has it.
#pragma once

#include <string>

namespace pgherd::importing {

std::string setting_name(const std::string& entry);

// The end of an ALTER ROLE or ALTER DATABASE.
std::string set_clause(const std::string& entry);

// A statement that fails if the entry names a library that the server lacks, since each login would fail
// then. Empty for other entries.
std::string library_check(const std::string& entry);

}  // namespace pgherd::importing
