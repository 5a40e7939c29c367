// What can be said of `pooler.settings` without a PgBouncer at hand. Whether a member's PgBouncer accepts a
// setting, only that one can tell; its steward asks it.
#pragma once

#include <string>
#include <string_view>

#include "cluster/spec/care.h"
#include "lib/json/section.h"

namespace pgherd {

// Why no PgBouncer gets this setting. Empty if nothing speaks against it.
std::string pooler_setting_mistake(std::string_view name, std::string_view value);

// For newly written settings. It also refuses a misspelling of a known name, but not a name that resembles
// none: a later version may have it.
void check_pooler_settings(const PoolerWish& pooler, const Section& settings);

}  // namespace pgherd
