// All that an import creates on the source, and its removal: for each database a replication slot and three
// publications.
//
// Publishing a table without a key would make its UPDATE and DELETE fail, so it gets REPLICA IDENTITY FULL in
// the same transaction. It goes into the publication NAME_default or NAME_nothing, which thereby records what
// it had before. Nothing is kept in a table, since the source's own subscribers might receive that.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "steward/import_sql/catalog.h"
#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

std::string publication_list(const Database& database);
// Runs the first steps of publishing, and rolls them back. The source's event triggers may refuse them.
Async<void> try_publishing(Session& source, Database database, bool alters_tables);
// See DatabaseCopy::publish(). Returns the source's refusals, by the OID of the table.
Async<Failures> publish_tables(const Transfer& transfer, Session& source, Database database,
                               std::vector<const SourceTable*> tables);
// Maps the OID of each published table to that of its row in pg_publication_rel. The latter changes when the
// table is removed and published again, which would leave a gap in its changes.
using Memberships = std::map<std::string, std::string>;
Async<Memberships> read_memberships(Session& source, Database database);
// Takes out the tables that have lost their key since they were published.
Async<void> unpublish_keyless(Session& source, Database database);
Async<void> unpublish_all(const Transfer& transfer, Session& source, Database database);
// What unpublish_all() would do, for an administrator.
std::string manual_removal(const Database& database);

// Replaces the slot, and the publications with empty ones. Gives the slot's position.
Async<Lsn> renew_slot(const Transfer& transfer, Session& source, Database database);
Async<void> advance_slot(Session& source, Database database, Lsn position);
// See DatabaseCopy::mark().
Async<Lsn> mark_wal(Session& source);
// For these two, `source` may be connected to any database. The first ends the processes that use the slots.
Async<void> free_slots(Session& source, std::vector<Database> databases);
Async<void> drop_slots(Session& source, std::vector<Database> databases);
std::string slot_names(const std::vector<Database>& databases);  // as an SQL array

}  // namespace pgherd::importing
