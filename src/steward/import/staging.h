// The cluster's side of an imported database.
//
// Until the cut-over it has a name that no application knows, which keeps out superusers too. An empty
// database that has its later name is closed meanwhile, and is replaced in the transaction that opens the
// copy.
#pragma once

#include <string>

#include "steward/import/import.h"

namespace pgherd::importing {

// The options of CREATE DATABASE that give the encoding and the locale of the session's database.
Async<std::string> locale_options(Session& source);
Async<void> create_staging(Import& import, Session& source, Database database);
// With its subscription. The slot on the source is not touched.
Async<void> drop_staging(Import& import, Database database);

// Error: conflict, if a database of that name has anything of a user's.
Async<void> check_name_is_free(Session& cluster, const Sides& sides, std::string name);
Async<void> reserve_name(Import& import, Session& cluster, std::string staging);
// The statement that opens again what reserve_name() has closed.
std::string release_names(const std::vector<Database>& databases);

// Keeps everybody out of the staging database, and gives the statements that open it under its name.
Async<std::string> prepare_renaming(Session& cluster, Database database);
// After the cut-over: removes the subscription, the import's schema and the former empty database.
Async<void> tidy_opened(Import& import, Database database);

}  // namespace pgherd::importing
