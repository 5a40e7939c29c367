// Carries over and compares what belongs to the whole server: roles, and the list of databases.
#pragma once

#include <string>
#include <vector>

#include "steward/import_plan/roles.h"
#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

// It changes nothing. A setting that the cluster would refuse is left out, and so becomes a difference.
Async<RolePlan> plan_role_import(const Transfer& transfer, Session& source, Session& cluster);

struct RoleTrial {
    std::vector<Difference> differences;
    std::string roles;  // statements that give a new server the same roles, as far as a schema needs them
};
// Runs all statements of the plan in the cluster, compares the roles of both sides, and rolls back.
Async<RoleTrial> try_roles(Session& source, Session& cluster, const RolePlan& plan);
// Those that an import of all databases does not take.
Async<std::vector<Difference>> find_other_databases(Session& source, Record record);
// Changes with the roles, and with the list of databases if that matters.
Async<std::string> read_accounts_stamp(Session& source, bool with_databases);

// Those of the import's roles that could not log in after a cut-over.
Async<std::vector<std::string>> roles_without_password(Record record, Session& cluster);
// Those that have come into use stay, and are named in the record.
Async<void> drop_imported_roles(const Transfer& transfer, Ledger& ledger, Session& cluster,
                                std::set<std::string> wished);

}  // namespace pgherd::importing
