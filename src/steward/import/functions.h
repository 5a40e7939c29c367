// A function without a search_path of its own may rely on the session's. Loading rows, building indexes,
// applying changes and refreshing views all use an empty one, so the copy's functions get the source's until
// the cut-over. Only those that a table, an index, a domain or a view calls are changed; the ones that they
// call inherit it.
#pragma once

#include "steward/import/import.h"

namespace pgherd::importing {

Async<void> lend_search_path(Link& link);
Async<void> take_back_search_path(Link& link);

}  // namespace pgherd::importing
