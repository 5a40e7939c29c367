// Lists all objects of a database or a server, with their owners, privileges and shapes. The same queries run
// on both sides, and owe nothing to pg_dump, so they also find what a dump leaves out.
//
// Expressions are not listed, since each version prints them in its own way. Nor is what the check announces
// as left out: subscriptions, invalid indexes, tablespaces and the versions of extensions.
#pragma once

#include "steward/import_plan/differences.h"
#include "steward/import_plan/record.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

Async<Inventory> read_database_inventory(Session& session, Exclusions excluded);
// Roles, with their memberships, settings and privileges on parameters.
Async<Inventory> read_role_inventory(Session& session);

}  // namespace pgherd::importing
