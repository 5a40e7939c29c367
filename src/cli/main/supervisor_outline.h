// The outline of `pgherd supervisor`, whose commands have Pebble's own kind of tables.
#pragma once

#include "lib/command_line/outline.h"

namespace pgherd::app {

CommandOutline supervisor_outline();

}  // namespace pgherd::app
