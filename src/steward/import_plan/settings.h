// The settings of roles and databases. An `entry` is "name=value", as pg_db_role_setting has it.
#pragma once

#include <string>
#include <string_view>

namespace pgherd::importing {

std::string setting_name(const std::string& entry);

// Completes `alter`, such as "ALTER ROLE app", so that it sets the entry.
std::string with_setting(std::string_view alter, const std::string& entry);

// A statement that fails if the entry names a library that the server lacks, since each login would fail
// then. Empty for other entries.
std::string library_check(const std::string& entry);

}  // namespace pgherd::importing
