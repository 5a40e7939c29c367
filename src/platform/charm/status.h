// What `juju status` says of a unit. It follows from the facts alone, so it cannot outlive its cause.
#pragma once

#include <string>

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

// `mistake`: in the options. `trouble`: what an application or this unit asks for in vain. Empty = none.
UnitStatus unit_status(const Facts& facts, const std::string& mistake, const std::string& trouble);

}  // namespace pgherd::charm
