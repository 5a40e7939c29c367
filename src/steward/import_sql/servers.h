// The port Servers on the real ones.
#pragma once

#include <memory>

#include "steward/core/tools.h"
#include "steward/import/ports.h"

namespace pgherd::importing {

std::unique_ptr<Servers> make_servers(const steward::Tools& tools, Ledger& ledger, Progress& progress);

}  // namespace pgherd::importing
