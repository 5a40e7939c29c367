// Copies one database from a snapshot of the source. The rows stream from server to server, and need no disk
// in between.
#pragma once

#include "steward/import/catalog.h"
#include "steward/import/import.h"
#include "steward/import_plan/schema_digest.h"

namespace pgherd::importing {

// Discards what an earlier attempt has left, since its snapshot is gone. Unless the import is offline, the
// copy ends with a disabled subscription that begins exactly at the snapshot.
Async<void> copy_database(Import& import, Database database);
Async<void> analyze_database(Import& import, Link& link);

// The schema that the source has now, to be compared with copied_schema().
Async<SchemaDigest> current_schema(Import& import, Link& link);
// Those that the source database uses and the cluster lacks.
Async<std::vector<std::string>> missing_tablespaces(Session& source, Session& cluster);

}  // namespace pgherd::importing
