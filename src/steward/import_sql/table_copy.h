// Copies tables, each in one transaction with its row in the bookkeeping. The rows stream from server to
// server, and need no disk in between.
#pragma once

#include <string>
#include <vector>

#include "steward/import_sql/source_schema.h"

namespace pgherd::importing {

// Each is read in a snapshot of its own, unless the import is offline. A table that DDL has got in the way of
// is neither copied nor among the failures.
Async<Failures> copy_table_rows(const Transfer& transfer, Database database, const SourceSchema& schema,
                                std::vector<const SourceTable*> tables);
// Those that have not been analyzed since they were copied.
Async<void> analyze_tables(const Transfer& transfer, Database database, Session& target,
                           std::string settings);

}  // namespace pgherd::importing
