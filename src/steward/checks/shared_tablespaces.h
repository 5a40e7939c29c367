// Finds the tablespaces whose directory another member also uses, as happens when one volume is mounted on
// several machines or in several containers. Paths and device numbers cannot tell that, so this member
// creates an empty file there, and asks the other servers whether they see it.
#pragma once

#include <vector>

#include "lib/eventloop/worker.h"
#include "steward/core/situation.h"
#include "steward/core/tools.h"
#include "steward/policy/damage.h"

namespace pgherd::steward {

// For standbys only: on a primary, the file could make DROP TABLESPACE fail. A member that does not answer is
// skipped.
Async<std::vector<care::SharedTablespace>> find_shared_tablespaces(const Tools& tools, Worker& worker,
                                                                   SituationPtr now);

}  // namespace pgherd::steward
