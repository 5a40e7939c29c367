// Logical replication carries no DDL, so a copy follows its source by dropping the objects that are no longer
// in the source's schema, with all that depends on them, and creating those that are new.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "steward/import_plan/schema.h"

namespace pgherd::importing {

// The titles of the objects that are new, gone or different.
std::vector<std::string> changes_between(const Schema& former, const Schema& next);
// The objects of `former` that must go before `next` can be created, with the last one first. The sealing
// ones and the tables with the OIDs in `stale` are among them.
std::vector<const SchemaObject*> objects_to_undo(const Schema& former, const Schema& next,
                                                 const std::set<std::string>& stale);

}  // namespace pgherd::importing
