// All that an import creates on the source, and its removal: for each database a replication slot and three
// publications.
//
// Publishing a table without a key would make its UPDATE and DELETE fail, so it gets REPLICA IDENTITY FULL in
// the same transaction. It goes into the publication NAME_default or NAME_nothing, which thereby records what
// it had before. Nothing is kept in a table, since the source's own subscribers might receive that.
#pragma once

#include <string>
#include <vector>

#include "steward/import/import.h"

namespace pgherd::importing {

std::string publication_list(const Database& database);
Async<void> publish(Import& import, Session& source, Database database);
// The statements that give the tables their former replica identity.
Async<std::vector<std::string>> identity_restorations(Session& source, Database database);
// Takes out the tables that have lost their key since they were published.
Async<void> unpublish_keyless(Session& source, Database database);
Async<void> unpublish(Import& import, Session& source, Database database);
// What unpublish() would do, for an administrator.
std::string manual_removal(const Database& database);

// Creates the slot, and begins a transaction in `source` that sees exactly what precedes the slot's changes.
Async<void> create_slot(Import& import, Session& source, Database database);
// `source` may be connected to any database.
Async<void> drop_slots(Session& source, std::vector<Database> databases);
std::string slot_names(const std::vector<Database>& databases);  // as an SQL array

}  // namespace pgherd::importing
