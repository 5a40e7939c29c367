// The subscription that keeps a copied database up to date, and what it needs in that database.
#pragma once

#include <string>

#include "steward/import/import.h"
#include "steward/import_plan/schema_digest.h"

namespace pgherd::importing {

// An expression on pg_stat_subscription that identifies a worker, even after a restart or on another member.
inline constexpr std::string_view kWorker =
    "(SELECT a.pid || ' ' || extract(epoch FROM backend_start) FROM pg_stat_get_activity(pid) a WHERE a.pid "
    "= pg_stat_subscription.pid)";

// Creates it disabled. `copied` is kept for copied_schema().
Async<void> subscribe(Import& import, Link& link, SchemaDigest copied);
Async<SchemaDigest> copied_schema(Link& link);
// Also gives it the current password.
Async<void> keep_applying(Import& import, Link& link);
// Afterwards the database is fit for applications. keep_applying() undoes it.
Async<void> stop_applying(Link& link);
Async<void> drop_subscription(Session& inside, Database database);

// Empty if none is running.
Async<std::string> apply_worker(Link& link);
// Whether all that the source has committed so far is applied within that time.
Async<bool> await_applied(Link& link, Duration patience);

}  // namespace pgherd::importing
