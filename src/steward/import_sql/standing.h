// Whether a copy can be continued, and a new one if it cannot.
#pragma once

#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

// These are DatabaseCopy::resume() and start(). `source` is a session in that database.
Async<DatabaseCopy::Standing> find_standing(const Transfer& transfer, Session& source, Database database);
Async<void> start_copy(const Transfer& transfer, Session& source, Database database);

struct Origin {
    std::string name;  // the system identifier and the OID of the database
    std::string timeline;
    Lsn position;
};
// The staging database with its bookkeeping, to be continued from `origin`.
Async<void> create_empty_copy(const Transfer& transfer, Session& source, Database database, Origin origin);

}  // namespace pgherd::importing
