// The cut-over: closes the source, copies the last changes, and opens the cluster's databases.
//
// One transaction renames the databases and sets the phase `opened`. The source is opened again only when
// that transaction can no longer commit, so the two sides never accept writes together.
#pragma once

#include <list>
#include <string>

#include "steward/import/follower.h"

namespace pgherd::importing {

// The last round was complete and found no obstacles. Gives why the pause did not begin, if another round can
// mend that, and an empty text after a cut-over. After an error the phase may be `pausing` or even `opened`;
// the next change of the record tells.
Async<std::string> cut_over(Import& import, std::list<Follower>& followers);
// Ends an offline import, which leaves the source as it is.
Async<void> open_offline_copy(Import& import, std::list<Follower>& followers);
// Opens the copies as they are, for a source that is lost.
Async<void> open_without_source(Import& import);

// For the phase `pausing`.
Async<void> reopen_source(Import& import, std::string why);

}  // namespace pgherd::importing
