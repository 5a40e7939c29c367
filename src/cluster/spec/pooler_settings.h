// What can be said of `pooler.settings` without a PgBouncer at hand. Whether a member's PgBouncer accepts a
// setting, only that one can tell; its steward asks it.
#pragma once

#include <string>
#include <string_view>

namespace pgherd {

// Why no PgBouncer gets this setting. Empty if nothing speaks against it.
std::string pooler_setting_mistake(std::string_view name, std::string_view value);

// The setting of PgBouncer that `name` is a misspelling of. Empty if it is spelt right, or if it resembles
// none: a later version may have it.
std::string_view pooler_setting_meant(std::string_view name);

}  // namespace pgherd
