// Carries over what belongs to the whole server: roles, and the privileges and settings of databases.
#pragma once

#include <string>
#include <vector>

#include "steward/import/import.h"
#include "steward/import_plan/roles.h"

namespace pgherd::importing {

// These two change nothing. A setting that the cluster would refuse is left out, and becomes a finding.
Async<RolePlan> plan_role_import(const steward::Tools& tools, const Sides& sides, Session& source,
                                 Session& cluster, std::map<std::string, Role> created);
struct DatabaseProperties {
    std::vector<std::string> statements;  // for the staging database
    std::vector<api::ImportFinding> findings;
};
Async<DatabaseProperties> read_database_properties(const steward::Tools& tools, Session& source,
                                                   Session& cluster, Database database);

// Gives the statements that remain for the cut-over.
Async<std::vector<std::string>> import_roles(Import& import, Session& source, Session& cluster);
// Those of the import's roles that could not log in after a cut-over.
Async<std::vector<std::string>> roles_without_password(Import& import, Session& cluster);
// Those that have come into use stay, and are named in the record.
Async<void> drop_imported_roles(Import& import, Session& cluster, std::set<std::string> wished);

}  // namespace pgherd::importing
