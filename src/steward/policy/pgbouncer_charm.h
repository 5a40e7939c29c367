// What the Juju charm pgbouncer-k8s expects of a server, because `postgresql-k8s` has it.
//
// For each of its clients it does four things:
// 1. As the role `charmed_databases_owner` it makes a database, and calls set_up_predefined_catalog_roles()
//    there.
// 2. It makes a user in the roles `relation_access`, `charmed_<database>_admin` and `charmed_<database>_dml`.
// 3. It makes a schema in that database for looking up passwords.
// 4. In its own database, it waits up to 90 seconds for `pg_hba_file_rules` to name that user.
//
// Only clusters with a user of that charm get these roles and functions. They stay when it has left.
#pragma once

#include <set>
#include <string>

#include "steward/policy/accounts.h"

namespace pgherd::care {

// The databases that need the functions. There are none if no user is that of pgbouncer-k8s.
std::set<std::string> pgbouncer_charm_databases(const AccountWishes& wishes);
// Its roles and its own database. This comes before plan_server().
AccountPlan plan_pgbouncer_charm(const AccountWishes& wishes, const ServerSeen& seen);

// Asks whether a database has the functions as they should be. Column: there. The charm's own database gets
// a view instead.
std::string pgbouncer_charm_functions_query(const std::string& database);
Statement pgbouncer_charm_functions(const std::string& database);

}  // namespace pgherd::care
