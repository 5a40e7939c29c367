// The cut-over: closes the source, copies the last changes, and opens the cluster's databases.
//
// One transaction renames the databases and sets the phase `opened`. The source is opened again only when
// that transaction can no longer commit, so the two sides never accept writes together.
#pragma once

#include <vector>

#include "steward/import/import.h"

namespace pgherd::importing {

// What would make a cut-over fail or lock the application out, as things are now.
Async<std::vector<api::ImportFinding>> find_cutover_obstacles(Import& import, Session& cluster,
                                                              std::vector<Link>& links);

// The databases have been compared, and their schemas are unchanged. The links cannot be used afterwards.
// After an error the phase may be `pausing` or even `opened`; the next change of the record tells.
Async<void> cut_over(Import& import, Session& cluster, std::vector<Link>& links);
// Ends an offline import, which leaves the source as it is.
Async<void> open_offline_copy(Import& import, Session& cluster, std::vector<Link>& links);

// For the phase `pausing`.
Async<void> reopen_source(Import& import, std::string why);

}  // namespace pgherd::importing
